package flags

import (
	"time"

	"github.com/urfave/cli/v3"
)

// String returns a text flag that is empty by default.
func String(name, usage string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage}
}

// StringWithDefault returns a text flag with a default value.
func StringWithDefault(name, value, usage string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage, Value: value}
}

// OptionalString returns a text flag that is empty by default. The help shows unset as the meaning of leaving it out.
func OptionalString(name, usage, unset string) cli.Flag {
	return &cli.StringFlag{Name: name, Usage: usage, DefaultText: unset}
}

// Bool returns a flag that takes no value.
func Bool(name, usage string) cli.Flag {
	return &cli.BoolFlag{Name: name, Usage: usage}
}

// Strings returns a text flag that may be repeated. Spaces around each value are dropped.
func Strings(name, usage string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Usage: usage, Config: cli.StringConfig{TrimSpace: true}}
}

// Int returns an integer flag with a default value.
func Int(name string, value int, usage string) cli.Flag {
	return &cli.IntFlag{Name: name, Usage: usage, Value: value}
}

// OptionalInt returns an integer flag. The help shows unset as the meaning of leaving it out.
func OptionalInt(name, usage, unset string) cli.Flag {
	return &cli.IntFlag{Name: name, Usage: usage, DefaultText: unset}
}

// OptionalFloat returns a number flag. The help shows unset as the meaning of leaving it out.
func OptionalFloat(name, usage, unset string) cli.Flag {
	return &cli.FloatFlag{Name: name, Usage: usage, DefaultText: unset}
}

// Duration returns a duration flag with a default value.
func Duration(name string, value time.Duration, usage string) cli.Flag {
	return &cli.DurationFlag{Name: name, Usage: usage, Value: value}
}
