package night

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/dataset/files/importing"
	"hone/runner/userdata/photos"
	"hone/runner/workspace"
)

// logTerminal is the terminal of a night. It writes into the night's log, and keeps the warnings for the result.
type logTerminal struct {
	photos.Terminal
	ws *workspace.Workspace
}

func (t logTerminal) Notef(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if warning, isWarning := strings.CutPrefix(line, "Warning: "); isWarning {
		t.ws.WarnNow(warning)
		return
	}
	t.ws.Notef("%s", line)
}

func (logTerminal) Progress(string, int64) (set func(done int64), stop func()) {
	return func(int64) {}, func() {}
}

func (t logTerminal) Import(dataset string, options api.Import, source *importing.Source) (*importing.Result, error) {
	return importSilently(t.ws.UntilInterrupt, t.ws.Client, dataset, options, source)
}

func importSilently(
	ctx context.Context, client *api.Client, dataset string, options api.Import, source *importing.Source,
) (*importing.Result, error) {
	upload, err := importing.Begin(ctx, client, dataset, options)
	if err != nil {
		return nil, err
	}
	return upload.Run(ctx, source, importing.Silent)
}
