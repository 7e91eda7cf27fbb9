//go:build !linux

package analytics

import "syscall"

// lowerPriority sets the nice value of this process.
func lowerPriority(nice int32) { _ = syscall.Setpriority(syscall.PRIO_PROCESS, 0, int(nice)) }

// atLowPriority calls do at normal priority: the priority of a single thread is lowered only on Linux.
func atLowPriority(do func()) { do() }
