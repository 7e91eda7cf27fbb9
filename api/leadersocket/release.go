package leadersocket

import "hone/internal/invalid"

// Release numbers this build's release: 9 is version 0.9. A worker or gate machine states it in its hello.
const Release = 9

// CheckRelease refuses a worker or gate machine that is older than the previous release (C25). The leader can therefore
// give any work to any peer that it has admitted.
func CheckRelease(release int) error {
	if release >= Release-1 {
		return nil
	}
	return invalid.Errorf("release", "the server has Hone 0.%d, and this program is older than 0.%d", Release, Release-1).
		WithRemedy("upgrade Hone on this machine to the server's release")
}
