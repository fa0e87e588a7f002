/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * page.c: the web page, which page.pl has generated from page.html.
 */
#include "page.h"

const unsigned char page_html[] = {
#include "page.inc"
};

const size_t page_length = sizeof page_html;
const char page_policy[] = PAGE_POLICY;
