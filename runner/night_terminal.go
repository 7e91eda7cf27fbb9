package runner

import (
	"context"
	"fmt"
	"strings"

	"hone/api"
	"hone/dataio/importing"
)

// logTerminal is the terminal of a night. It writes into the session's log, and keeps the warnings for the result.
type logTerminal struct {
	Terminal
	session *session
}

func (t logTerminal) Notef(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if warning, isWarning := strings.CutPrefix(line, "Warning: "); isWarning {
		t.session.WarnNow(warning)
		return
	}
	t.session.Notef("%s", line)
}

func (logTerminal) Progress(string, int64) (set func(done int64), stop func()) {
	return func(int64) {}, func() {}
}

func (t logTerminal) Import(dataset string, options api.Import, source *importing.Source) (*importing.Result, error) {
	return importSilently(t.session.untilInterrupt, t.session.client, dataset, options, source)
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
