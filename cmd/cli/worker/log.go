package worker

import (
	"context"
	"io"
	"log/slog"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec/usage"
)

// LogFormatFlag returns --log-format. With json, it replaces the command's ErrWriter, so that every line on stderr is
// a JSON object.
func LogFormatFlag() cli.Flag {
	return &cli.StringFlag{
		Name:    "log-format",
		Value:   "text",
		Usage:   "write the log as `FORMAT`: text, or json with one object per line",
		Sources: cli.EnvVars("HONE_LOG_FORMAT"),
		Action: func(_ context.Context, cmd *cli.Command, format string) error {
			switch format {
			case "text":
			case "json":
				cmd.ErrWriter = jsonLines{cmd.ErrWriter}
				cmd.Root().ErrWriter = cmd.ErrWriter // for the final error
			default:
				return usage.Errorf("--log-format must be text or json, not %s", format)
			}
			return nil
		},
	}
}

// Logger returns a logger that writes warnings and errors to stderr, and with --verbose also info messages.
func Logger(cmd *cli.Command) *slog.Logger {
	options := &slog.HandlerOptions{Level: slog.LevelWarn}
	if cmd.Bool("verbose") {
		options.Level = slog.LevelInfo
	}
	if lines, ok := cmd.ErrWriter.(jsonLines); ok {
		return slog.New(slog.NewJSONHandler(lines.out, options))
	}
	return slog.New(slog.NewTextHandler(cmd.ErrWriter, options))
}

// jsonLines turns each message that a command prints into a JSON log record.
type jsonLines struct{ out io.Writer }

func (j jsonLines) Write(p []byte) (int, error) {
	logger := slog.New(slog.NewJSONHandler(j.out, nil))
	message := strings.TrimSpace(string(p))

	// A command's final error starts with the name of the binary.
	program, fatal, ok := strings.Cut(message, ": ")
	if ok && (program == "hone" || program == "honeworker") {
		logger.Error(fatal)
	} else if message != "" {
		logger.Info(message)
	}
	return len(p), nil
}
