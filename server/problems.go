package server

import (
	"hone/analytics"
	"hone/internal/humanize"
)

// fullBelow is the free space below which a disk counts as full: the size of one segment of the Raft log.
const fullBelow = 64 << 20

// nodeProblems returns the function that says, for each part of this node, why it fails, or "".
func nodeProblems(view *analytics.View, disk *diskMeter) func() map[string]string {
	return func() map[string]string {
		return map[string]string{"view": view.Failure(), "disk": full("the disk of --data", disk.dir), "lake": full("the disk of --lake", disk.lakeAt)}
	}
}

func full(what, dir string) string {
	if free, capacity := freeSpace(dir); capacity > 0 && free < fullBelow {
		return what + " is full (" + humanize.Size(free) + " free)"
	}
	return ""
}
