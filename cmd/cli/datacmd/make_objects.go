package datacmd

import (
	"context"
	"errors"

	"github.com/urfave/cli/v3"

	"hone/dataset/files/realdata"
	"hone/loop"
	"hone/runner/userdata/photos"
)

// warnOfMasks warns if masks would steer as photographs. It follows addObjects.
func (m *makeRun) warnOfMasks() {
	if m.real.Folder == nil {
		return
	}
	if warning := m.real.Folder.SuspectMasks(); warning != "" {
		m.notef("Warning: %s Only hone run reads that key; here, move the masks out of the folder.", warning)
	}
}

// addObjects changes the request so that labelled objects steer it, if the folder of --like has any.
func (m *makeRun) addObjects(ctx context.Context, cmd *cli.Command, space *loop.Space) error {
	if m.real.Folder == nil || cmd.Bool("no-objects") {
		return nil
	}
	session := likeSession(ctx, cmd)
	found := photos.FindObjects(ctx, session, "--like", cmd.String("like"), realdata.Options{Space: space})
	if found.Dataset == "" {
		return nil
	}

	// An earlier release may have begun this request, and has then ignored the labels.
	existing, err := m.client.Campaign(ctx, m.request.Campaign.Name)
	switch {
	case err == nil && m.request.Is(existing.Document):
		session.NoteUnusedObjects(cmd.String("like"),
			"the campaign began without them; to use them, pass another --name")
		return nil
	case err != nil && !errors.Is(err, loop.ErrNotFound):
		return err
	}

	m.notef("Steering by %s. To compare only whole images, pass --no-objects.", found.Summary())
	m.objects = found.Images
	if found.Labelled.IsWholeFolder {
		m.real = found.Images
	}
	m.request, err = m.newRequest(ctx, cmd, space)
	return err
}
