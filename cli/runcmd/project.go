package runcmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"hone/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/space"
	"hone/program/placeholder"
	"hone/spec"
)

// document is a file of the project. Its text is nil if the file does not exist.
type document struct {
	name string
	text []byte
}

// project is a project folder, which is the working directory.
type project struct {
	commands
	dir                         string // as the user wrote it, for messages
	space, policy, campaignFile document
	settings                    document      // hone.yaml
	parsedPolicy                loop.Policy   // zero without a policy.yaml
	baseCampaign                loop.Campaign // the parsed campaign
	parsedSpace                 loop.Space
	evenTarget                  bool // whether the space's target gives all levels of a factor the same share
	// isScript is set if the training command runs once for each round, instead of following the rounds itself.
	isScript bool
}

// openProject makes dir the working directory, and reads and validates the project in it.
func openProject(dir string, read func(name string) ([]byte, error)) (*project, error) {
	if err := os.Chdir(dir); err != nil {
		return nil, loop.NotFound("", "%s is not a project folder: %v; hone init DIR creates one",
			dir, errors.Unwrap(err))
	}

	p := &project{dir: dir}
	documents := map[string]*document{
		"space":    &p.space,
		"policy":   &p.policy,
		"campaign": &p.campaignFile,
		"hone":     &p.settings,
	}
	for name, doc := range documents {
		*doc = document{name: name + ".yaml"}
		if !exists(doc.name) && exists(name+".yml") {
			doc.name = name + ".yml"
		}
		var err error
		doc.text, err = read(doc.name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		doc.text = bytes.TrimPrefix(doc.text, []byte("\uFEFF")) // a byte order mark
	}

	for _, required := range []document{p.campaignFile, p.space} {
		if required.text == nil {
			return nil, loop.NotFound("",
				"there is no %s: a project needs campaign.yaml and space.yaml; hone init DIR creates one",
				p.path(required.name))
		}
	}

	var err error
	p.commands, err = parseCommands(p.settings.text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.path(p.settings.name), err)
	}

	// Without a command in hone.yaml, a script with the conventional name is used.
	if p.Generator == "" && exists("generator.py") {
		p.Generator = "python3 generator.py"
	}
	if p.Train == "" && exists("train.py") {
		p.Train = "python3 train.py"
	}

	// With the key format, even braces that may belong to a program on the command line are placeholders.
	namesFolder := strings.Contains(p.Train, "{data}") || strings.Contains(p.Train, "{results}")
	p.isScript = placeholder.Parse(p.Train).Passes("data", "results") || (namesFolder && p.Script.Format != "")

	for _, pattern := range p.Ignore {
		if _, err := filepath.Match(pattern, ""); err != nil {
			return nil, fmt.Errorf("%s: ignore: %q: %w", p.path(p.settings.name), pattern, err)
		}
	}
	if p.Slots < 0 || p.Slots > maxSlots {
		return nil, fmt.Errorf("%s: slots: write a number of processes from 1 to %d", p.path(p.settings.name), maxSlots)
	}
	if err := p.parse(); err != nil {
		return nil, err
	}
	return p, p.readArms(read)
}

func exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// path returns the path of a project file as the user would write it.
func (p *project) path(name string) string { return filepath.Join(p.dir, name) }

// parse validates the documents.
func (p *project) parse() error {
	space, err := spec.ParseSpace(p.space.text)
	if err != nil {
		return cmdutil.InFile(p.path(p.space.name), err)
	}
	p.parsedSpace = space
	p.evenTarget = hasEvenTarget(&space)

	campaign := p.path(p.campaignFile.name)
	lookup := func(name string) (*loop.Space, error) {
		if name != space.Name {
			return nil, invalid.Errorf("", "%s defines the space %q, not %q", p.space.name, space.Name, name)
		}
		return &space, nil
	}
	p.baseCampaign, err = spec.ParseCampaign(p.campaignFile.text, lookup)
	if problem, ok := invalid.As(err); ok && slices.Contains([]string{"learn_from", "search"}, problem.Field) {
		// A campaign with several rounds or a search must name a model line under learn_from. A project may omit it,
		// because the run names the lines itself. So parse again with a placeholder, unless the key is there already.
		text, editErr := withKeys(p.campaignFile.text, false, yaml.MapItem{
			Key:   "learn_from",
			Value: []map[string]string{{"model_line": "model"}},
		})
		if editErr == nil {
			p.baseCampaign, err = spec.ParseCampaign(text, lookup)
		}
	}
	if err != nil {
		return cmdutil.InFile(campaign, err)
	}

	if p.policy.text != nil {
		p.parsedPolicy, err = spec.ParsePolicy(p.policy.text)
		if err != nil {
			return cmdutil.InFile(p.path(p.policy.name), err)
		}
		if p.parsedPolicy.Name != p.baseCampaign.Policy {
			return fmt.Errorf("%s does not use the policy in %s: add the line \"policy: %s\", or remove that file",
				campaign, p.policy.name, p.parsedPolicy.Name)
		}
	}
	return nil
}

// checkTraining checks that the campaign fits the training job, or the lack of one.
func (p *project) checkTraining() error {
	if err := cmp.Or(p.checkSteering(), p.checkCamera()); err != nil {
		return fmt.Errorf("%s: %w", p.path("hone.yaml"), err)
	}

	campaign := p.path(p.campaignFile.name)
	modelLines := map[string]bool{}
	for _, from := range p.baseCampaign.LearnFrom {
		modelLines[from.ModelLine] = true
	}

	switch {
	case p.Train == "" && len(modelLines)+len(p.Arms) > 0:
		return fmt.Errorf("there is no training job: write %s, or give its command as train in hone.yaml",
			p.path("train.py"))
	case p.Train != "" && len(p.baseCampaign.Make) > 0:
		return fmt.Errorf(
			"%s lists its samples under make, so there is nothing to compare: give samples and rounds instead, or remove the training job",
			campaign)
	case len(modelLines) > 1:
		return fmt.Errorf("%s learns from %d model lines, but hone run trains one: keep one in learn_from",
			campaign, len(modelLines))
	case p.isScript:
		return p.checkScript()
	}

	return nil
}

// withKeys returns a document with more keys. A key that it has already is changed only if replace is set.
func withKeys(document []byte, replace bool, items ...yaml.MapItem) ([]byte, error) {
	var root yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(document, &root, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}

	for _, item := range items {
		i := slices.IndexFunc(root, func(old yaml.MapItem) bool { return old.Key == item.Key })
		if i < 0 {
			root = append(root, item)
		} else if replace {
			root[i] = item
		}
	}
	return yaml.Marshal(root)
}

// withRemedy adds the remedy to an error whose output shows that a Python package is missing.
func (p *project) withRemedy(err error) error {
	if err == nil || !strings.Contains(err.Error(), "ModuleNotFoundError") {
		return err
	}
	packages := "PACKAGE"
	if exists("requirements.txt") {
		packages = "-r " + humanize.ShellQuote(p.path("requirements.txt"))
	}
	return fmt.Errorf(
		"%w\nA Python package is missing. Activate the environment that has it, or install it: %s -m pip install %s",
		err, python(), packages)
}

// assignments returns the entries of a map as NAME=VALUE, sorted by name, which is how flags take them.
func assignments(values map[string]string) []string {
	return lists.Map(lists.SortedKeys(values), func(name string) string { return name + "=" + values[name] })
}

// hasEvenTarget reports whether sampling a space's target is sampling its levels uniformly.
func hasEvenTarget(s *loop.Space) bool {
	return !slices.ContainsFunc(space.TargetMarginals(s), func(shares space.Marginal) bool {
		return len(shares) > 0 && slices.Max(shares)-slices.Min(shares) > space.Whole>>20 // more than rounding
	})
}

// python returns the interpreter that the default commands use.
func python() string {
	path, _ := exec.LookPath("python3")
	return humanize.ShellQuote(cmp.Or(path, "python3"))
}
