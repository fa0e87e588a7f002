/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * accept.h: which of two media types does an HTTP client prefer (RFC 9110,
 * 12.5.1)?
 */
#ifndef DUET_ACCEPT_H
#define DUET_ACCEPT_H

/* Returns the weight of TYPE, for example "text/plain", in the header ACCEPT:
 * from 0 (not wanted) to 1000.  The most specific range decides.  An empty
 * header accepts all types.
 */
unsigned accept_weight (const char *accept, const char *type);

#endif /* DUET_ACCEPT_H */
