package deletions

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"hone/api"
	"hone/coordinator/state"
	"hone/dataset/files/erased"
	"hone/dataset/media/annotation"
	"hone/dataset/media/imagefile"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/sample"
)

// A sample's digest covers all its members with their names, so two imports of one image may have different digests:
// one has a label file or renames a member, or --like has stored a reduced copy. An erasure takes these copies too.
//
// No table has the digests of single members. So the query possibleCopies selects candidates by name and by size, and
// their bytes decide. Similar images are never erased.

// possibleCopy is a row of the query possibleCopies.
type possibleCopy struct {
	Digest loop.Digest
	loop.Address
	Dataset, Example   string
	SameExample, Named bool
}

// fingerprints identify the main image of a sample.
type fingerprints struct {
	// origin is the digest of the image's original, or of the image itself.
	origin loop.Digest
	// earlierCopy is the digest of the reduced copy that a release up to 0.8 would have stored, if it was computed.
	earlierCopy loop.Digest
	// forms are the image and its reduced copies. Their digests and sizes only select candidates.
	forms []loop.Member
}

// findCopies returns the digests of the other imported samples that have the main image of one in s.imported.
func (s *traceSearch) findCopies(ctx context.Context) (copies []loop.Digest, _ error) {
	if len(s.imported) == 0 {
		return nil, nil
	}

	// Reducing a photograph takes up to a second, so it is skipped if no dataset can have reduced copies.
	var spaces []state.SpaceVersion
	var reduce bool
	s.Node.View(func(current *state.State) {
		spaces = current.Spaces()
		reduce = slices.ContainsFunc(current.Datasets(), hasReducedCopies)
	})

	isErased := map[loop.Digest]bool{} // the origins, and their earlier copies
	var reducedSamples, sizes []string
	for digest := range s.imported {
		image, ok, err := s.fingerprintsAt(ctx, s.locations[digest], reduce)
		if err != nil {
			return nil, err
		}
		if !ok {
			continue
		}

		isErased[image.origin] = true
		isErased[image.earlierCopy] = true
		for _, form := range image.forms {
			digest, _ := sample.SampleDigest([]loop.Member{form}) // it fails only without a member
			reducedSamples = append(reducedSamples, api.SQLText(digest.String()))
			sizes = append(sizes, strconv.Itoa(len(form.Bytes))) // a reduced copy may have boxes
		}
	}
	if len(isErased) == 0 {
		return nil, nil
	}

	var tables []string
	for _, space := range spaces {
		schema, err := s.schemaOf(ctx, space.Space.Name)
		if err != nil {
			return nil, err
		}
		tables = append(tables, queries.Text("importedFiles", schema))
	}
	query := queries.Text("possibleCopies", strings.Join(tables, " UNION ALL "),
		s.namesSampleCondition(loop.VerdictParts), humanize.List(reducedSamples), humanize.List(sizes))
	candidates, err := selectRows[possibleCopy](ctx, s.routes, query)
	if err != nil {
		return nil, err
	}

	type datasetImage struct {
		dataset string
		image   loop.Digest
	}
	matches := map[datasetImage][]possibleCopy{}
	for _, candidate := range candidates {
		image, ok, err := s.fingerprintsAt(ctx, candidate.Address, reduce && candidate.Named)
		if err != nil {
			return nil, err
		}
		if ok && (isErased[image.origin] || isErased[image.earlierCopy]) {
			key := datasetImage{candidate.Dataset, image.origin}
			matches[key] = append(matches[key], candidate)
		}
	}

	// An image that several examples of a dataset share may be a placeholder in the records of other people.
	for key, group := range matches {
		isShared := slices.ContainsFunc(group, func(c possibleCopy) bool { return c.Example != group[0].Example })
		for _, match := range group {
			if match.SameExample || !isShared {
				copies = lists.AppendUnique(copies, match.Digest)
			} else {
				s.sharedImages[key.image] = true
			}
		}
	}
	return copies, nil
}

// fingerprintsAt reads a sample, and returns the fingerprints of its main image. ok is false if it has none.
func (s *traceSearch) fingerprintsAt(
	ctx context.Context, address loop.Address, reduce bool,
) (_ fingerprints, ok bool, _ error) {
	members, err := s.membersAt(ctx, address)
	if err != nil {
		return fingerprints{}, false, err
	}

	image, ok := annotation.MainImage(members)
	if !ok {
		return fingerprints{}, false, nil
	}

	out := fingerprints{origin: imagefile.Origin(image.Bytes), forms: []loop.Member{image}}
	out.earlierCopy = out.origin
	if !reduce {
		return out, true, nil
	}
	if reduced, _, err := imagefile.Reduce(image.Bytes); err == nil {
		earlier := loop.Member{Ext: reduced.Ext, Bytes: erased.EarlierCopy(reduced.Bytes)}
		out.earlierCopy = sha256.Sum256(earlier.Bytes)
		out.forms = append(out.forms, reduced, earlier)
	}
	return out, true, nil
}

// isLostOrDamaged reports whether a read has failed for a fault of one pack, which must not prevent an erasure.
func isLostOrDamaged(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.ErrUnexpectedEOF)
}

// membersAt reads a sample.
func (c *routes) membersAt(ctx context.Context, address loop.Address) ([]loop.Member, error) {
	entries, err := c.Objects.ReadRange(ctx, address.Key, address.Offset, address.Length)
	if isLostOrDamaged(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}

	_, members, _, _ := sample.ReadSample(entries, sample.MaxSampleBytes) // a damaged sample has no members
	return members, nil
}
