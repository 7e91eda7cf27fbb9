package server

import (
	"hone/analytics"
	"hone/coordinator"
	"hone/internal/humanize"
)

// minFreeSpace is the free space below which a disk counts as full: the size of one segment of the Raft log.
const minFreeSpace = 64 << 20

// nodeProblems returns the function that says, for each part of this node, why it fails, or "".
func nodeProblems(view *analytics.View, disk *diskUsageCache, coord *coordinator.Coordinator) func() map[string]string {
	return func() map[string]string {
		contents := coord.Upkeep().LakeProblems()
		return map[string]string{
			"store":     disk.lake.Outage(),
			"objects":   contents.Missing,
			"backups":   contents.Backups,
			"view":      view.Failure(),
			"disk":      diskFullMessage("the disk of --data", disk.dir),
			"lake":      diskFullMessage("the disk of --lake", disk.lakeLocation),
			"ownership": coord.Upkeep().LakeConflict(),
		}
	}
}

func diskFullMessage(disk, dir string) string {
	if free, capacity := FreeSpace(dir); capacity > 0 && free < minFreeSpace {
		return disk + " is full (" + humanize.Size(free) + " free)"
	}
	return ""
}
