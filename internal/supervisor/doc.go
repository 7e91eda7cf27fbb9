// Package supervisor runs a program so that all its descendants end with it, even those that have left its process
// group or lost their parent, as the ranks of torchrun and daemons do.
//
// On Linux, the program's parent is a further process of this binary: the supervisor. It is a subreaper, so the kernel
// makes it the parent of every orphaned descendant. When its connection to this process closes, also by kill -9, it
// sends its children SIGTERM, and after [Grace] kills them until none is left. It signals a process, or the group that
// the process leads, only after wait4 has confirmed that it is a child which has not been reaped, so it can hit neither
// a stranger nor a reused ID.
//
// On other systems, the program is a direct child, and its descendants are not tracked.
package supervisor
