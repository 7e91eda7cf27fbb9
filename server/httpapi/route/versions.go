package route

import "hone/loop"

// Change has the parameters of a request that stores a document as the next version of a policy or space. It converts
// to api.Because.
type Change struct {
	Author   string `query:"author" maxLength:"128" doc:"The author of the change"`
	Reason   string `query:"reason" maxLength:"1024" doc:"The reason for the change, recorded in the history"`
	Expected int    `query:"expected" minimum:"0" doc:"The expected latest version. The request fails with 409 if there is a newer one"`
}

// CheckExpected returns a conflict unless the version that a request expects is the latest, or 0.
func CheckExpected(kind, name string, latest, expected int) error {
	if expected == 0 || expected == latest {
		return nil
	}
	return loop.Conflict("expected", "version %d of %s %q is the latest, not %d: it was changed concurrently",
		latest, kind, name, expected)
}

// NeedlessRollback returns the error for a rollback that would change nothing.
func NeedlessRollback(latest, restored int) error {
	return loop.Conflict("version", "version %d, the latest, has the same content as version %d", latest, restored)
}
