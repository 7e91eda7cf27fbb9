// Package fault provides fault injection, to show that the tests detect bugs and that the system survives crashes. It
// is active only in binaries built by `go test`, and is configured by environment variables:
//
//	HONE_PLANT=NAME              enable the injected bug (mutation) NAME; see [Planted]
//	HONE_FAULT=PLACE=WHAT@N,...  the Nth time (default 1) that the failpoint PLACE is reached,
//	                             kill (SIGKILL), stop (SIGSTOP) or panic; see [Point]
//	HONE_NUMBERS=NAME=N,...      override the values of [Number]
//	HONE_CLOCK=FILE              skew [Time] by the duration in FILE, such as 10m or -1h;
//	                             the file is re-read on every call
//	HONE_RECORD=DIR              the directory that [Record] writes to
//
// [Plants] lists every injectable bug and the rule that it breaks; [Points] lists every failpoint.
package fault
