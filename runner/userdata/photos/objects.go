package photos

import (
	"context"

	"hone/dataset/files/importing"
	"hone/dataset/files/realdata"
	"hone/dataset/media/quality/objects"
	"hone/internal/activity"
	"hone/internal/humanize"
	"hone/loop/evidence"
)

// Objects are labelled photographs whose objects can steer. The zero value stands for none.
type Objects struct {
	Images
	Labelled *importing.Labelled
}

// FindObjects reads the boxes or masks in a folder, and creates nothing. If there are some that cannot steer, it says
// why. That is no error, because the campaign can do without them. options must have the space.
func FindObjects(ctx context.Context, s Session, option, dir string, options realdata.Options) Objects {
	defer activity.Begin("Reading the labelled objects")()

	labelled, err := importing.FindLabelled(ctx, dir, options)
	if err != nil {
		s.NoteUnusedObjects(dir, err.Error())
		return Objects{}
	}
	if n := len(labelled.Skipped); n > 0 {
		s.Notef("Warning: the objects of %s cannot be read: %s.",
			humanize.Count(n, "image"), firstFew(labelled.Skipped))
	}

	switch {
	case labelled.Len() == 0:
	case labelled.HasLabelsElsewhere() && option != "labels": // the user may have meant only the images
		s.NoteUnusedObjects(dir, "the labels are outside it; to use them, name the folder that has both")
	case labelled.Objects < objects.MinObjects:
		s.NoteUnusedObjects(dir, "it has "+humanize.Count(labelled.Objects, "labelled object")+
			"; label at least "+humanize.Thousands(objects.MinObjects))
	default:
		return Objects{Images: folderImages(option, options.Space.Name, &labelled.Images), Labelled: labelled}
	}
	return Objects{}
}

// NoteUnusedObjects says why the labels of a folder do not steer.
func (s Session) NoteUnusedObjects(dir, reason string) {
	s.Notef("Warning: no labelled objects of %s steer: %s.", dir, humanize.Printable(reason))
}

// Files returns where the photographs are.
func (o *Objects) Files() []string {
	if o.Labelled == nil {
		return nil
	}
	return o.Labelled.Files()
}

// Summary counts the objects and their photographs.
func (o *Objects) Summary() string {
	return humanize.Count(o.Labelled.Objects, "labelled object") + " in " + humanize.Count(o.Labelled.Len(), "photograph")
}

// GateParameters returns the parameters of the gate likeness for two datasets. labelled may be "".
func GateParameters(reference, labelled string) map[string]any {
	parameters := map[string]any{"reference": reference}
	if labelled != "" {
		parameters[evidence.LabelledObjects] = labelled
	}
	return parameters
}
