package project

import (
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

	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/api/spec/spelling"
	"hone/dataset/files/realdata"
	"hone/gpuworker/program/placeholder"
	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/space"
)

// Document is a file of the project. Its text is nil if the file does not exist.
type Document struct {
	Name string
	Text []byte
}

// Project is a project folder, which is the working directory.
type Project struct {
	Settings
	Dir                                 string // as the user wrote it, for messages
	SpaceFile, PolicyFile, CampaignFile Document
	SettingsFile                        Document      // hone.yaml
	Policy                              decide.Policy // zero without a policy.yaml
	BaseCampaign                        loop.Campaign // the parsed campaign
	Space                               loop.Space
	EvenTarget                          bool // whether the space's target gives all levels of a factor the same share
	// Masks is the parsed key masks.
	Masks realdata.Masks
	// IsScript is set if the training command runs once for each round, instead of following the rounds itself.
	IsScript bool
	// Terms are those of the run's experiment. The zero value stands for those of a new one.
	Terms Terms

	// cameraFolder is that of the key nightly, relative to the project, or "".
	cameraFolder string
	// readsInstallations is set by [Sources.WithInstallations].
	readsInstallations bool
}

// Open makes dir the working directory, and reads and validates the project in it.
func Open(dir string) (*Project, error) {
	if err := os.Chdir(dir); err != nil {
		return nil, loop.NotFound("", "%s is not a project folder: %v; hone init DIR creates one",
			dir, errors.Unwrap(err))
	}

	p := &Project{Dir: dir}
	documents := map[string]*Document{
		"space":    &p.SpaceFile,
		"policy":   &p.PolicyFile,
		"campaign": &p.CampaignFile,
		"hone":     &p.SettingsFile,
	}
	for name, doc := range documents {
		*doc = Document{Name: name + ".yaml"}
		if !Exists(doc.Name) && Exists(name+".yml") {
			doc.Name = name + ".yml"
		}
		var err error
		doc.Text, err = specfile.Read(doc.Name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}

	for _, required := range []Document{p.CampaignFile, p.SpaceFile} {
		if required.Text == nil {
			return nil, loop.NotFound("",
				"there is no %s: a project needs campaign.yaml and space.yaml; hone init DIR creates one",
				p.Path(required.Name))
		}
	}

	if err := p.readSettings(); err != nil {
		return nil, err
	}

	// Without a command in hone.yaml, a script with the conventional name is used.
	if p.Generator == "" && Exists("generator.py") {
		p.Generator = "python3 generator.py"
	}
	if p.Train == "" && Exists("train.py") {
		p.Train = "python3 train.py"
	}

	// With the key format, even braces that may belong to a program on the command line are placeholders.
	namesFolder := strings.Contains(p.Train, "{data}") || strings.Contains(p.Train, "{results}")
	p.IsScript = placeholder.Parse(p.Train).Passes("data", "results") || (namesFolder && p.Script.Format != "")

	if err := p.parse(); err != nil {
		return nil, err
	}
	if p.BaseCampaign.Block == 0 && p.loops() {
		p.BaseCampaign.Block = space.BlockAuto
	}
	return p, p.readArms()
}

// GeneratorCommand returns the generator's command with the project's keys edit and warm.
func (p *Project) GeneratorCommand() string {
	command := p.Generator
	if p.Edit != nil {
		command = placeholder.WithEdits(command, p.SettingsFile.Name)
	}
	if p.Warm != nil && !*p.Warm {
		command = placeholder.WithColdCalls(command)
	}
	return command
}

// generatorText returns the generator's command, followed by the files and values of its edits.
func (p *Project) generatorText() string {
	if len(p.Edit) == 0 {
		return p.Generator
	}
	return p.Generator + "\n" + strings.NewReplacer("[", " ", "]", " ", ":", " ").Replace(fmt.Sprint(p.Edit))
}

// loops reports whether the generator makes a block of samples in one call. The setup may yet create the files of the
// edits, so it reads only their values.
func (p *Project) loops() bool { return placeholder.Parse(p.generatorText()).Loops(&p.Space) }

// KeepsCallFiles reports whether the trainer gets the files that a call writes for several samples.
func (p *Project) KeepsCallFiles() bool {
	makesSeveral := p.loops() || placeholder.Parse(p.generatorText()).PerUnit()
	return p.IsScript && p.Script.Format == "files" && makesSeveral
}

// GetsLines reports whether the generator's command has {lines=FILE}.
func (p *Project) GetsLines() bool { return len(placeholder.Parse(p.Generator).LineFiles) > 0 }

// Exists reports whether a file or folder exists.
func Exists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// Path returns the path of a project file as the user would write it.
func (p *Project) Path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(p.Dir, name)
}

// parse validates the documents.
func (p *Project) parse() error {
	space, err := spec.ParseSpace(p.SpaceFile.Text)
	if err != nil {
		return specfile.WithPath(p.Path(p.SpaceFile.Name), err)
	}
	p.Space = space
	p.EvenTarget = hasEvenTarget(&space)

	campaign := p.Path(p.CampaignFile.Name)
	lookup := func(name string) (*loop.Space, error) {
		if name != space.Name {
			return nil, invalid.Errorf("", "%s defines the space %q, not %q", p.SpaceFile.Name, space.Name, name)
		}
		return &space, nil
	}
	p.BaseCampaign, err = spec.ParseCampaign(p.CampaignFile.Text, lookup)
	if problem, ok := invalid.As(err); ok && slices.Contains([]string{"learn_from", "search"}, problem.Field) {
		// A campaign with several rounds or a search must name a model line under learn_from. A project may omit it,
		// because the run names the lines itself. So parse again with a placeholder, unless the key is there already.
		text, editErr := WithKeys(p.CampaignFile.Text, false, yaml.MapItem{
			Key:   "learn_from",
			Value: []map[string]string{{"model_line": "model"}},
		})
		if editErr == nil {
			p.BaseCampaign, err = spec.ParseCampaign(text, lookup)
		}
		if err == nil {
			p.learnFromValidation()
		}
	}
	if err != nil {
		return specfile.WithPath(campaign, err)
	}
	if p.BaseCampaign.SamplesPerRound > 0 {
		return fmt.Errorf("%s: an experiment needs a last round: replace samples_per_round with samples and rounds", campaign)
	}

	return p.parsePolicy()
}

// parsePolicy validates the project's policy: the file that the campaign names, or else policy.yaml, if there is one.
func (p *Project) parsePolicy() (err error) {
	campaign := p.Path(p.CampaignFile.Name)
	namesFile := spec.IsPolicyFile(p.BaseCampaign.Policy) && (Exists(p.BaseCampaign.Policy) || p.PolicyFile.Text == nil)
	if namesFile {
		p.PolicyFile.Name = filepath.Clean(p.BaseCampaign.Policy)
		p.PolicyFile.Text, err = specfile.Read(p.PolicyFile.Name)
		if err != nil {
			return fmt.Errorf("the policy of %s: %w", campaign, err)
		}
	}
	if p.PolicyFile.Text == nil {
		return nil
	}

	p.Policy, err = spec.ParsePolicy(p.PolicyFile.Text)
	if err != nil {
		return specfile.WithPath(p.Path(p.PolicyFile.Name), err)
	}
	if !namesFile && p.Policy.Name != spec.PolicyReference(p.CampaignFile.Text) {
		return fmt.Errorf("%s does not use the policy in %s: add the line \"policy: %s\", or remove that file",
			campaign, p.PolicyFile.Name, p.Policy.Name)
	}
	p.BaseCampaign.Policy = p.Policy.Name
	return nil
}

// PolicyReference returns the name in the project's policy file or, without one, the campaign's NAME or NAME@VERSION.
func (p *Project) PolicyReference() string {
	if p.PolicyFile.Text != nil {
		return p.Policy.Name
	}
	return spec.PolicyReference(p.CampaignFile.Text)
}

// CheckTraining checks that the campaign fits the training job, or the lack of one.
func (p *Project) CheckTraining() error {
	if err := cmp.Or(p.checkSteering(), p.checkCamera(), p.checkLabels(), p.checkBefore()); err != nil {
		return p.KeyErrorf("%w", err)
	}

	campaign := p.Path(p.CampaignFile.Name)
	modelLines := map[string]bool{}
	for _, from := range p.BaseCampaign.LearnFrom {
		modelLines[from.ModelLine] = true
	}

	switch {
	case p.Train == "" && len(modelLines)+len(p.Arms) > 0:
		return fmt.Errorf("there is no training job: write %s, or give its command as train in hone.yaml",
			p.Path("train.py"))
	case p.Train != "" && len(p.BaseCampaign.Make) > 0:
		return fmt.Errorf(
			"%s lists its samples under make, so there is nothing to compare: give samples and rounds instead, or remove the training job",
			campaign)
	case len(modelLines) > 1:
		return fmt.Errorf("%s learns from %d model lines, but hone run trains one: keep one in learn_from",
			campaign, len(modelLines))
	case p.IsScript:
		return p.checkScript()
	}

	return nil
}

// StatedUnitSize returns the campaign's key unit_size, or 0 if the project omits it.
func (p *Project) StatedUnitSize() int {
	if !spec.LimitsUnitSize(p.CampaignFile.Text) {
		return 0
	}
	return p.BaseCampaign.UnitSize
}

// WithKeys returns a document with more keys. A key that it has already is changed only if replace is set.
func WithKeys(document []byte, replace bool, items ...yaml.MapItem) ([]byte, error) {
	var root yaml.MapSlice
	if err := spelling.Unmarshal(document, &root, spelling.Levels, yaml.UseOrderedMap()); err != nil {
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

// WithRemedy adds the remedy to an error whose output shows that a Python package is missing.
func (p *Project) WithRemedy(err error) error {
	if err == nil || !strings.Contains(err.Error(), "ModuleNotFoundError") {
		return err
	}
	packages := "PACKAGE"
	if Exists("requirements.txt") {
		packages = "-r " + humanize.ShellQuote(p.Path("requirements.txt"))
	}
	return fmt.Errorf(
		"%w\nA Python package is missing. Activate the environment that has it, or install it: %s -m pip install %s",
		err, python(), packages)
}

// Assignments returns the entries of a map as NAME=VALUE, sorted by name, which is how flags take them.
func Assignments(values map[string]string) []string {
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
