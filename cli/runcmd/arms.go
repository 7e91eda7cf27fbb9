package runcmd

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"

	"hone/cli/cmdutil"
	"hone/internal/lists"
	"hone/loop/arms"
	"hone/spec"
)

// maxFurtherArms limits the key arms.
const maxFurtherArms = 14

// furtherArm is an entry of the key arms. The arm is like Hone's, except for what the entry sets.
type furtherArm struct {
	// Policy is the file of a policy, or the name of a built-in or stored one.
	Policy string `yaml:"policy"`
	Camera *bool  `yaml:"camera"`
	// policyFile has no text unless Policy is a file.
	policyFile document `yaml:"-"`
}

// dropsCamera reports whether the arm goes without the camera of Hone's arm.
func (a furtherArm) dropsCamera() bool { return a.Camera != nil && !*a.Camera }

// armNames returns the arms in the order of their training: the control, Hone's, and the further ones.
func (p *project) armNames() []string {
	return append([]string{arms.Control, arms.Hone}, lists.SortedKeys(p.Arms)...)
}

// campaignsOf returns a campaign for each of the armNames, given the name that a seed's campaigns share. Without a
// training command there is nothing to compare, and so only one campaign.
func (p *project) campaignsOf(seedName string) []string {
	if p.Train == "" {
		return []string{seedName}
	}
	return lists.Map(p.armNames(), func(arm string) string { return arms.Campaign(seedName, arm, 0) })
}

// readArms validates the key arms, and reads the policies that it names.
func (p *project) readArms(read func(name string) ([]byte, error)) error {
	for _, name := range lists.SortedKeys(p.Arms) {
		if problem := p.armProblem(name); problem != "" {
			return fmt.Errorf("%s: arms: %q: %s", p.path(p.settings.name), name, problem)
		}
		arm := p.Arms[name]
		if !hasExtension(arm.Policy, []string{".yaml", ".yml", ".json"}) {
			continue
		}

		text, err := read(arm.Policy)
		if err != nil {
			return fmt.Errorf("%s: arms: %s: %w", p.path(p.settings.name), name, err)
		}
		if _, err := spec.ParsePolicy(text); err != nil {
			return cmdutil.InFile(p.path(arm.Policy), err)
		}
		arm.policyFile = document{name: filepath.Clean(arm.Policy), text: bytes.TrimPrefix(text, []byte("\uFEFF"))}
		p.Arms[name] = arm
	}
	return nil
}

// armProblem says what is wrong with an entry of the key arms, or returns "".
func (p *project) armProblem(name string) string {
	arm := p.Arms[name]
	switch {
	case len(p.Arms) > maxFurtherArms:
		return fmt.Sprintf("a project has at most %d further arms", maxFurtherArms)
	case !arms.ValidName(name) || name == arms.Control || name == arms.Hone:
		return "choose a name of letters, digits, '_' and '-', other than control, hone and eval"
	case arm.Camera != nil && !p.Camera.enabled:
		return `an arm can only leave out the camera of Hone's arm; add "camera: true" to the project`
	case arm.Policy == "" && !arm.dropsCamera():
		return "it does not differ from Hone's arm; write {policy: FILE} or {camera: false}"
	}
	return ""
}

// documentNames returns the files that Hone itself reads.
func (p *project) documentNames() []string {
	names := []string{p.space.name, p.campaignFile.name, p.policy.name, p.settings.name}
	for _, arm := range p.Arms {
		names = append(names, arm.policyFile.name)
	}
	return names
}

// withoutArms removes the names of all arms from a file's name.
func (p *project) withoutArms(name string) string {
	names := p.armNames()
	lists.SortByDescending(names, func(arm string) int { return len(arm) }) // one may contain another
	for _, arm := range names {
		name = strings.ReplaceAll(name, arm, "")
	}
	return name
}
