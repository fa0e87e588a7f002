/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * version.c: the version of this build, as text for people and as a number for
 * the peer.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "version.h"

/* This is a weak default.  In installed programs, a definition that the
 * build generates overrides it.
 */
__attribute__ ((weak)) const char duet_version[] = DUET_VERSION;

/* A version number packs four bit fields into one integer: major, minor, patch
 * and build time.  The build time is the decimal number YYYYMMDDhhmmss, which
 * fits into TIME_BITS bits.
 */
enum {
  MAJOR_BITS = 5,
  MINOR_BITS = 7,
  PATCH_BITS = 6,
  TIME_BITS = 45,
};
static_assert (MAJOR_BITS + MINOR_BITS + PATCH_BITS + TIME_BITS == 63,
               "the sign bit is clear");
#define TIME_MAX (UINT64_C (1) << TIME_BITS)

uint64_t
version_number (const char *text)
{
  unsigned major, minor, patch;
  uint64_t day = 0, second = 0;
  int parts = sscanf (text, "%2u.%3u.%2u+%8" SCNu64 ".%6" SCNu64, &major,
                      &minor, &patch, &day, &second);

  if ((parts != 3 && parts != 5) || major >> MAJOR_BITS != 0 ||
      minor >> MINOR_BITS != 0 || patch >> PATCH_BITS != 0)
    return 0;
  uint64_t release = (uint64_t) major << (MINOR_BITS + PATCH_BITS) |
    (uint64_t) minor << PATCH_BITS | patch;
  uint64_t time = day * 1000000 + second;

  return time < TIME_MAX ? release << TIME_BITS | time : 0;
}

const char *
version_text (uint64_t number, char text[VERSION_TEXT])
{
  uint64_t time = number & (TIME_MAX - 1), release = number >> TIME_BITS;
  int length;

  text[0] = '\0';
  if (number == 0)
    return text;
  length = snprintf (
    text, VERSION_TEXT, "%u.%u.%u",
    (unsigned) (release >> (MINOR_BITS + PATCH_BITS)),
    (unsigned) (release >> PATCH_BITS & ((1 << MINOR_BITS) - 1)),
    (unsigned) (release & ((1 << PATCH_BITS) - 1)));
  if (time != 0)
    snprintf (text + length, VERSION_TEXT - (size_t) length,
              "+%08" PRIu64 ".%06" PRIu64, time / 1000000, time % 1000000);
  return text;
}

/* Was the file of this program replaced, for example by an update?  Then the
 * kernel shows "(deleted)" after its name.
 */
bool
version_is_replaced (void)
{
  uintptr_t here = (uintptr_t) duet_version, begin, end;
  FILE *maps = fopen ("/proc/self/maps", "re");
  char line[4200];
  bool replaced = false;

  if (maps == NULL)
    return false;
  while (fgets (line, sizeof line, maps) != NULL)
    if (sscanf (line, "%" SCNxPTR "-%" SCNxPTR, &begin, &end) == 2 &&
        begin <= here && here < end) {
      replaced = strstr (line, " (deleted)\n") != NULL;
      break;
    }
  fclose (maps);
  return replaced;
}
