/* SPDX-License-Identifier: BSD-3-Clause */
/*
 * sanitizer-on-hosts.c: the options of a sanitized duetctl on a test host.
 * Units and ssh pass no variables on, and many callers discard stderr.  Leaks
 * are not reported, because that needs ptrace, which the units forbid.
 */
#define REPORTS "log_path=/var/log/duet-sanitizer/report"

__attribute__ ((visibility ("default"))) const char *
__asan_default_options (void)
{
  return REPORTS ":detect_stack_use_after_return=1:detect_leaks=0:exitcode=66";
}

__attribute__ ((visibility ("default"))) const char *
__ubsan_default_options (void)
{
  return REPORTS ":print_stacktrace=1";
}
