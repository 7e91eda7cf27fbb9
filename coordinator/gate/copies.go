package gate

import (
	"bytes"
	"fmt"

	"github.com/zeebo/xxh3"

	"hone/dataset/media/callfiles"
	"hone/dataset/media/mediafile"
	"hone/dataset/media/quality/fingerprint"
	"hone/internal/lists"
	"hone/loop"
)

// rejectsCopies reports whether a campaign's samples get a fingerprint from copyFingerprint. definition may be nil.
func rejectsCopies(definition *loop.Definition) bool {
	return definition != nil && definition.Gating != nil && definition.Gating.RejectsCopies
}

// copyFingerprint returns a fingerprint that only identical samples share. It decodes no file. It leaves out the texts
// that describe the other files, because a label may contain the seed that the generator has ignored.
func copyFingerprint(members []loop.Member) []byte {
	members = callfiles.Without(members)
	hasOnlyText := lists.Count(members, mediafile.IsText) == len(members)
	isContent := func(m loop.Member) bool {
		switch {
		case !mediafile.IsText(m):
			return true
		case mediafile.IsAnnotation(m.Ext):
			return false
		}
		isQuestion := hasRoles(m) || bytes.Contains(m.Bytes, []byte(`"question"`))
		return hasOnlyText || isQuestion || loop.InputMembers([]loop.Member{m}) != nil
	}
	if content := lists.Filter(members, isContent); len(content) > 0 {
		members = content
	}

	var digests []byte
	for _, m := range members {
		digests = fmt.Appendf(digests, "%s %x\n", m.Ext, xxh3.Hash128(m.Bytes).Bytes())
	}
	sum := xxh3.Hash128(digests).Bytes()
	f := fingerprint.Fingerprint{Digest: fingerprint.Digest(sum[:])}
	return f.Encode()
}
