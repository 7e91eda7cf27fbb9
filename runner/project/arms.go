package project

import (
	"fmt"
	"path/filepath"
	"strings"

	"hone/api/spec"
	"hone/api/spec/specfile"
	"hone/internal/lists"
	"hone/loop/arms"
)

// maxFurtherArms limits the key arms.
const maxFurtherArms = 14

// FurtherArm is an entry of the key arms. The arm is like Hone's, except for what the entry sets.
type FurtherArm struct {
	Policy string `json:"policy" doc:"The arm's policy: a file, a name or NAME@VERSION."`
	Camera *bool  `json:"camera" doc:"With false, the arm has no camera."`
	// PolicyFile has no text unless Policy is a file.
	PolicyFile Document `json:"-"`
}

// DropsCamera reports whether the arm goes without the camera of Hone's arm.
func (a FurtherArm) DropsCamera() bool { return a.Camera != nil && !*a.Camera }

// ArmNames returns the arms in the order of their training: the control, Hone's, the further ones, and the labels alone.
func (p *Project) ArmNames() []string {
	names := append([]string{p.ControlArm(), arms.Hone}, lists.SortedKeys(p.Arms)...)
	if labels := p.Script.Labels; labels != nil && labels.Alone {
		names = append(names, arms.LabelsAlone)
	}
	return names
}

// ControlArm returns the arm with which the others are compared.
func (p *Project) ControlArm() string {
	if p.Before != "" {
		return arms.Before
	}
	return arms.Control
}

// TrainsOnCampaign reports whether an arm trains on samples of its own campaign.
func (p *Project) TrainsOnCampaign(arm string) bool {
	return arm != arms.LabelsAlone && (arm != arms.Before || p.Before == "")
}

// CampaignsOf returns a campaign for each of the ArmNames, given the name that a seed's campaigns share. Without a
// training command there is nothing to compare, and so only one campaign.
func (p *Project) CampaignsOf(seedName string) []string {
	if p.Train == "" {
		return []string{seedName}
	}
	return lists.Map(p.ArmNames(), func(arm string) string { return arms.Campaign(seedName, arm, 0) })
}

// readArms validates the key arms, and reads the policies that it names.
func (p *Project) readArms() error {
	for _, name := range lists.SortedKeys(p.Arms) {
		if problem := p.armProblem(name); problem != "" {
			return p.KeyErrorf("arms: %q: %s", name, problem)
		}
		arm := p.Arms[name]
		if !spec.IsPolicyFile(arm.Policy) {
			continue
		}

		text, err := specfile.Read(arm.Policy)
		if err != nil {
			return p.KeyErrorf("arms: %s: %w", name, err)
		}
		if _, err := spec.ParsePolicy(text); err != nil {
			return specfile.WithPath(p.Path(arm.Policy), err)
		}
		arm.PolicyFile = Document{Name: filepath.Clean(arm.Policy), Text: text}
		p.Arms[name] = arm
	}
	return nil
}

// armProblem says what is wrong with an entry of the key arms, or returns "".
func (p *Project) armProblem(name string) string {
	arm := p.Arms[name]
	switch {
	case len(p.Arms) > maxFurtherArms:
		return fmt.Sprintf("a project has at most %d further arms", maxFurtherArms)
	case p.Before != "" && name == arms.Control && arm.Policy == "" && arm.Camera == nil:
		return "" // the unsteered arm, which is no longer the control
	case p.Before != "" && strings.EqualFold(name, arms.Before):
		return "the key before adds that arm; choose another name"
	case !arms.ValidName(name) || strings.EqualFold(name, arms.Control) || strings.EqualFold(name, arms.Hone):
		return "choose a name of letters, digits, '_' and '-', other than control, hone and eval"
	case strings.EqualFold(name, arms.LabelsAlone):
		return "the key labels adds that arm; choose another name"
	case arm.Camera != nil && !p.Camera.Enabled:
		return `an arm can only leave out the camera of Hone's arm; add "camera: true" to the project`
	case arm.Policy == "" && !arm.DropsCamera():
		return "it does not differ from Hone's arm; write {policy: FILE} or {camera: false}"
	}
	return ""
}

// documentNames returns the files that Hone itself reads.
func (p *Project) documentNames() []string {
	names := []string{p.SpaceFile.Name, p.CampaignFile.Name, p.PolicyFile.Name, p.SettingsFile.Name}
	for _, arm := range p.Arms {
		names = append(names, arm.PolicyFile.Name)
	}
	return names
}

// withoutArms removes the names of all arms from a file's name.
func (p *Project) withoutArms(name string) string {
	names := p.ArmNames()
	lists.SortByDescending(names, func(arm string) int { return len(arm) }) // one may contain another
	for _, arm := range names {
		name = strings.ReplaceAll(name, arm, "")
	}
	return name
}
