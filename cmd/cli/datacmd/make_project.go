package datacmd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/dataset/files/export"
	"hone/loop"
	"hone/runner"
	"hone/runner/generation/embedded"
	"hone/runner/generation/request"
	"hone/runner/project"
)

// This file lets hone make run in a project folder of hone run, on the project's own server and worker. The project's
// campaign document then supplies the defaults of the flags. That applies only to a tilted request: one whose later
// rounds shift towards the samples that score well (--like or --tilt-by), and to one whose --space is a file.

// usesProject reports whether a tilted request is for the project in the working directory. It is not if a flag, a
// variable or a token names a server, or if --generator is set and a server listens at the default address.
func usesProject(ctx context.Context, cmd *cli.Command) bool {
	tilted := cmd.IsSet("like") || cmd.IsSet("tilt-by")
	if !(tilted || namesSpaceFile(cmd)) || cmdutil.NamesServer(cmd) || !runner.IsProject() {
		return false
	}
	return !cmd.IsSet("generator") || embedded.DefaultAddressIsFree(ctx)
}

// namesSpaceFile reports whether --space is a document, such as a run's fitted space.
func namesSpaceFile(cmd *cli.Command) bool {
	extension := filepath.Ext(cmd.String("space"))
	_, err := os.Stat(cmd.String("space"))
	return err == nil && (extension == ".yaml" || extension == ".yml")
}

// putSpaceFile stores the document that --space names, and changes the flag to its name. That is not the name of the
// project's space, whose runs would otherwise be compared on this version.
func putSpaceFile(ctx context.Context, cmd *cli.Command, base *loop.Campaign) error {
	path := cmd.String("space")
	document, err := cmdutil.ReadDocument(cmd, path)
	if err != nil {
		return err
	}

	name := fmt.Sprintf("%.56s_fitted", base.Space)
	document, err = spec.ExtendSpace(document, name, "The space in "+path+".", nil)
	if err != nil {
		return specfile.WithPath(path, err)
	}
	_, err = cmdutil.NewClient(cmd).PutSpace(ctx, document)
	if err != nil {
		return err
	}
	return cmd.Set("space", name)
}

// applyProject sets the flags that the user has omitted from the project's campaign.
func applyProject(ctx context.Context, cmd *cli.Command, hosted *runner.Hosted) error {
	base := hosted.Campaign

	// --generator may be omitted, or name the project's generator with or without its version.
	if !slices.Contains([]string{"", base.Generator, base.PinnedGenerator()}, cmd.String("generator")) {
		return usage.Errorf(
			"no server is running, and this project's generator is %s: omit --generator, or pass --server",
			base.Generator)
	}
	if len(base.ForbidLicenses) > 0 || base.Money > 0 {
		return usage.Errorf("hone make cannot enforce the campaign's forbid_licenses or spending limit: " +
			"remove that key, or add tilt_by and use hone run")
	}
	if len(base.SettingsFor) > 0 {
		cmdutil.Notef(cmd, "Warning: hone make ignores the campaign's settings_for.")
	}

	defaults, err := projectFlags(ctx, cmd, base)
	if err != nil {
		return err
	}

	if hosted.UnitSize > 0 {
		defaults["unit-size"] = fmt.Sprint(hosted.UnitSize)
	}

	if namesSpaceFile(cmd) {
		delete(defaults, "seed") // the samples are to differ from the run's
		err = putSpaceFile(ctx, cmd, base)
	}
	if err != nil {
		return err
	}

	if err := setDefaults(cmd, defaults, base.Settings); err != nil {
		return err
	}
	return cmd.Set("generator", hosted.Generator)
}

// setDefaults sets the flags and the generator's settings that the command line omits.
func setDefaults(cmd *cli.Command, defaults map[string]string, settings loop.Settings) (err error) {
	for flag, value := range defaults {
		if err == nil && value != "" && !cmd.IsSet(flag) {
			err = cmd.Set(flag, value)
		}
	}
	for name, value := range settings {
		given := slices.ContainsFunc(cmd.StringSlice("set"), func(s string) bool {
			return strings.HasPrefix(s, name+"=")
		})
		if err == nil && !given {
			err = cmd.Set("set", name+"="+value)
		}
	}
	return err
}

// projectFlags returns a campaign's keys as the values of the flags of hone make, by flag name.
func projectFlags(ctx context.Context, cmd *cli.Command, base *loop.Campaign) (map[string]string, error) {
	// --gates accepts a JSON list, whose elements are a gate's name or {name: parameters}.
	gates := []any{}
	for _, name := range base.Gates {
		parameters := base.GateSetups[name].Parameters
		switch {
		case name == loop.LikenessGate && cmd.IsSet("like"): // --like replaces its reference
		case parameters != nil:
			gates = append(gates, map[string]json.RawMessage{name: parameters})
		default:
			gates = append(gates, name)
		}
	}
	gateList, err := json.Marshal(gates)
	if err != nil {
		return nil, err
	}

	// A campaign's Samples include those of its search, which only find the tilt; the flags count the two separately.
	// Each is raised to the minimum that a request accepts.
	flags := map[string]string{
		"space":            base.Space,
		"samples":          fmt.Sprint(max(base.Samples-base.SearchSamples, request.MinTilted)),
		"quota-by":         base.QuotaBy,
		"block":            request.BlockText(base.Block),
		"gates":            string(gateList),
		"false-rejections": fmt.Sprint(base.FalseRejections),
	}
	if base.SearchSamples > 0 {
		flags["search"] = fmt.Sprint(max(base.SearchSamples, request.MinSearch))
	}

	// A user who gives another name wants other samples, so the project's seed is then not used.
	if !cmd.IsSet("name") {
		flags["seed"] = fmt.Sprint(base.Seed)
	}

	// Hold is the slice to which the campaign confines its samples.
	if len(base.Hold) > 0 {
		space, err := cmdutil.FetchSpace(ctx, cmd, cmdutil.NewClient(cmd), base.Space, 0)
		if err != nil {
			return nil, err
		}
		flags["where"] = space.Describe(base.Hold)
	}
	return flags, nil
}

// defaultExport returns the export for a project's request without --to. Its server ends with the command, so the
// samples would otherwise be out of reach.
func defaultExport(cmd *cli.Command, campaign string) (export.Options, error) {
	folder := "samples"
	if cmd.IsSet("format") {
		folder += "-" + cmd.String("format")
	}
	if err := cmd.Set("to", filepath.Join(project.ResultsDir(campaign), folder)); err != nil {
		return export.Options{}, err
	}
	return readExportOptions(cmd)
}
