package worker

import (
	"io"
	"log/slog"
	"strings"

	"github.com/urfave/cli/v2"

	"hone/spec/usage"
)

// LogFormatFlag returns --log-format. With json, it replaces the app's ErrWriter, so that every line on stderr is a
// JSON object.
func LogFormatFlag() cli.Flag {
	return &cli.StringFlag{
		Name:    "log-format",
		Value:   "text",
		Usage:   "write the log as `FORMAT`: text, or json with one object per line",
		EnvVars: []string{"HONE_LOG_FORMAT"},
		Action: func(c *cli.Context, format string) error {
			switch format {
			case "text":
			case "json":
				c.App.ErrWriter = jsonLines{c.App.ErrWriter}
			default:
				return usage.Errorf("--log-format must be text or json, not %s", format)
			}
			return nil
		},
	}
}

// Logger returns a logger that writes warnings and errors to stderr, and with --verbose also info messages.
func Logger(c *cli.Context) *slog.Logger {
	options := &slog.HandlerOptions{Level: slog.LevelWarn}
	if c.Bool("verbose") {
		options.Level = slog.LevelInfo
	}
	if lines, ok := c.App.ErrWriter.(jsonLines); ok {
		return slog.New(slog.NewJSONHandler(lines.out, options))
	}
	return slog.New(slog.NewTextHandler(c.App.ErrWriter, options))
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
