/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * page.h: the web page page.html, which is a part of the program.
 */
#ifndef DUET_PAGE_H
#define DUET_PAGE_H

#include <stddef.h>

extern const unsigned char page_html[];
extern const size_t page_length;
/* Content-Security-Policy.  It allows only the page's own style and script, by
 * their hashes, and requests to the same server.
 */
extern const char page_policy[];

#endif /* DUET_PAGE_H */
