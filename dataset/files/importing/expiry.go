package importing

import (
	"context"
	"math"
	"slices"

	"hone/api"
	"hone/dataset/media/annotation"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
)

// exemptLabels takes the retention period out of the request if the examples have labels, and returns a note that says
// so. A version expires as a whole, so it rejects a source in which only some examples have labels.
func (i *Import) exemptLabels(ctx context.Context) (notes []string, _ error) {
	if i.request.ExpiresIn == "" {
		return nil, nil
	}

	var labelled int64
	var withLabels, withoutLabels string
	for example, err := range i.source.Examples(i.Space, func(string) bool { return ctx.Err() == nil }) {
		switch {
		case err != nil:
			return nil, err
		case hasLabels(example.Members):
			labelled++
			withLabels = example.Name
		default:
			withoutLabels = example.Name
		}
	}

	switch {
	case ctx.Err() != nil, labelled == 0:
		return nil, ctx.Err()
	case labelled < i.samples:
		return nil, invalid.Errorf("--expires", "labelled examples never expire, but only %s of %s have labels: "+
			"%q has, and %q has none; nothing was imported",
			humanize.Thousands(labelled), humanize.Thousands(i.samples), withLabels, withoutLabels).
			WithRemedy("import the labelled examples from a folder of their own, or omit --expires")
	}

	i.request.ExpiresIn = ""
	return []string{"This version does not expire, because its examples have labels."}, nil
}

// hasLabels reports whether an example's files state its class or its objects, of which it may have none.
func hasLabels(members []loop.Member) bool {
	if summary := annotation.Summarise(members, nil); summary.Class != "" || !math.IsNaN(summary.Objects) {
		return true
	}

	// A text file that is not in YOLO's format, such as a time stamp, gives an error.
	picture, err := annotation.ReadImported(members)
	return err == nil && picture != nil && slices.ContainsFunc(picture.Kinds, annotation.Kind.Locates)
}

// noteOnKeptExpiry says so if the content exists already, and its version's expiry contradicts the request.
func (i *Import) noteOnKeptExpiry(imported *api.Imported) []string {
	switch {
	case imported.Created:
		return nil
	case i.request.ExpiresIn != "" && imported.ExpiresAt == "":
		return []string{"The existing version was imported without --expires, and does not expire. " +
			"To change that, delete it, and import again."}
	case i.request.ExpiresIn == "" && imported.ExpiresAt != "":
		return []string{"The existing version still expires. To keep these examples, import them under another name."}
	}
	return nil
}
