package cmdutil

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec/usage"
	"hone/cmd/cli/flags"
	"hone/internal/humanize"
	"hone/loop"
)

// GatesUsage describes the syntax of a --gates flag.
const GatesUsage = "comma-separated, with parameters as in 'format,{artifacts: {reference: real}}'"

// FalseRejectionsFlag returns the flag --false-rejections.
func FalseRejectionsFlag(defaultText string) cli.Flag {
	return &cli.FloatFlag{
		Name:        "false-rejections",
		Usage:       "the `SHARE` of valid samples that the calibrated gates may reject",
		DefaultText: defaultText,
		Action: func(_ context.Context, _ *cli.Command, share float64) error {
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
// lack a threshold. A stratum is a group of samples with the same levels of some factors; a calibrated gate derives
// thresholds for each stratum from its reference samples.
func CalibrationFields(statuses []api.GateStatus) (fields []string) {
	name := "calibration"
	add := func(format string, args ...any) {
		fields = append(fields, name, fmt.Sprintf(format, args...))
		name = "" // only the first line shows the field's name
	}

	for _, status := range statuses {
		switch {
		case status.State == api.GateLoading:
			add("%s: loading", status.Gate)
		case status.State == api.GateFailed:
			add("%s: cannot be loaded: %s", status.Gate, status.Problem)
		case status.Strata == 0: // nothing to calibrate
		case status.Calibrated == status.Strata:
			add("%s: every stratum has thresholds (%s)", status.Gate, humanize.Thousands(status.Strata))
		default:
			add("%s: %s of %s strata lack thresholds; their samples are accepted and marked for review", status.Gate,
				humanize.Thousands(status.Strata-status.Calibrated), humanize.Thousands(status.Strata))
			for _, stratum := range status.Uncalibrated {
				add("  %s has %s of the %s references needed for %s", StratumName(stratum.Stratum),
					humanize.Thousands(stratum.References), humanize.Thousands(stratum.Needed),
					humanize.List(stratum.Checks))
			}
			if omitted := status.Strata - status.Calibrated - int64(len(status.Uncalibrated)); omitted > 0 {
				add("  and %s more", humanize.Thousands(omitted))
			}
			add("  To calibrate them, add references, review samples, raise false_rejections, or use fewer factors in by.")
		}
	}

	return fields
}

// StratumName returns a stratum's display name. If a gate has only one stratum, it is unnamed and shown as "all".
func StratumName(stratum string) string { return cmp.Or(stratum, "all") }
