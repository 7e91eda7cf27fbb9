package cmdutil

import (
	"cmp"
	"fmt"

	"github.com/urfave/cli/v2"

	"hone/api"
	"hone/cli/flags"
	"hone/internal/humanize"
	"hone/internal/usage"
	"hone/loop"
)

// GatesUsage describes the syntax of a --gates flag.
const GatesUsage = "comma-separated, with parameters as in 'format,{artifacts: {reference: real}}'"

// FalseRejectionsFlag returns the flag --false-rejections.
func FalseRejectionsFlag(defaultText string) cli.Flag {
	return &cli.Float64Flag{
		Name:        "false-rejections",
		Usage:       "the `SHARE` of valid samples that the calibrated gates may reject",
		DefaultText: defaultText,
		Action: func(_ *cli.Context, share float64) error {
			if share == 0 || (&loop.Gating{FalseRejections: share}).Validate(nil) != nil {
				return usage.Errorf(
					"--false-rejections is a share from 0.000001 to 0.5, such as 0.001 for 0.1%%, not %v", share)
			}
			return nil
		},
	}
}

// GateCommandFlag returns the flag --gate-cmd.
func GateCommandFlag() cli.Flag {
	return flags.Strings("gate-cmd", "run a program as a gate: `NAME=\"CMD ...\"`, repeatable")
}

// SetupFields returns a field "parameters" for [WriteFields], with one line per setup.
func SetupFields(setups []api.GateSetup) (fields []string) {
	name := "parameters"
	for _, s := range setups {
		fields = append(fields, name, s.String())
		name = ""
	}
	return fields
}

// CalibrationFields returns a field "calibration" for [WriteFields], with the state of each gate and the strata that
// lack a threshold.
func CalibrationFields(statuses []api.GateStatus) (fields []string) {
	name := "calibration"
	add := func(format string, args ...any) {
		fields = append(fields, name, fmt.Sprintf(format, args...))
		name = ""
	}
	for _, s := range statuses {
		switch {
		case s.State == api.GateLoading:
			add("%s: loading", s.Gate)
		case s.State == api.GateFailed:
			add("%s: cannot be loaded: %s", s.Gate, s.Problem)
		case s.Strata == 0:
		case s.Calibrated == s.Strata:
			add("%s: every stratum has thresholds (%s)", s.Gate, humanize.Thousands(s.Strata))
		default:
			add("%s: %s of %s strata lack thresholds; their samples are accepted and marked for review", s.Gate,
				humanize.Thousands(s.Strata-s.Calibrated), humanize.Thousands(s.Strata))
			for _, u := range s.Uncalibrated {
				add("  %s has %s of the %s references needed for %s", StratumName(u.Stratum),
					humanize.Thousands(u.References), humanize.Thousands(u.Needed), humanize.List(u.Checks))
			}
			if omitted := s.Strata - s.Calibrated - int64(len(s.Uncalibrated)); omitted > 0 {
				add("  and %s more", humanize.Thousands(omitted))
			}
			add("  To calibrate them, add references, review samples, raise false_rejections, or use fewer factors in by.")
		}
	}

	return fields
}

// StratumName returns a stratum's display name. If a gate has only one stratum, it is unnamed and shown as "all".
func StratumName(stratum string) string { return cmp.Or(stratum, "all") }
