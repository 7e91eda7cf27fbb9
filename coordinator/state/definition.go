package state

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
)

// This file stores the definitions that campaigns refer to: spaces (the scenarios that can be generated), policies (how
// rounds are decided), generators and object classes. Spaces and policies have immutable versions, numbered from 1.

// putSpace stores the next version of a space, unless the content equals the latest version's. SQL schemas are named
// after spaces and are case-insensitive, so two names may not differ only in case.
func (s *State) putSpace(c *PutSpace) Event {
	space := c.Space
	if !sample.ValidName(space.Name) {
		return *refuseName("name", space.Name)
	}
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}

	// Compare the content by its canonical encoding, without the version number.
	space.Version = 0
	content, err := encoding.Marshal(&space)
	if err != nil {
		return *refused(Invalid, "", "the space cannot be encoded: %v", err)
	}

	versions := s.spaces[space.Name]
	if n := len(versions); n > 0 {
		last := *versions[n-1].Space
		last.Version = 0
		if bytes.Equal(must(encoding.Marshal(&last)), content) {
			return SpacePut{Name: space.Name, Version: n}
		}
	} else {
		for _, name := range lists.SortedKeys(s.spaces) {
			if strings.EqualFold(name, space.Name) {
				return *refused(Conflict, "name", "there is a space %q, and upper and lower case are not told apart",
					name).nameTaken()
			}
		}
	}

	if r := cmp.Or(s.checkAgainstBase(&space), s.checkVisibility(&space), s.admitAssets(&space)); r != nil {
		return *r
	}

	if c.PrivateTo != "" {
		if r := s.CheckHiding(space.Name, c.PrivateTo); r != nil {
			return *r
		}
	}

	// c.Next, unless it is 0, is the version that the proposer expects to create.
	space.Version = len(versions) + 1
	if c.Next != 0 && c.Next != space.Version {
		return *refused(Stale, "version", "the next version of space %q is %d, not %d",
			space.Name, space.Version, c.Next)
	}

	previous := SpaceVersion{MayBeHidden: s.version >= PrivateImports}
	if len(versions) > 0 {
		previous = versions[len(versions)-1]
	}

	s.beginWrite()
	s.spaces[space.Name] = append(versions, SpaceVersion{
		Space:    &space,
		Document: c.Document,
		At:       s.logTime,
		Author:   c.Author,
		Reason:   c.Reason,

		HiddenFor:   previous.HiddenFor,
		MayBeHidden: previous.MayBeHidden,
	})
	s.hide(space.Name, c.PrivateTo)
	s.addChange(loop.Change{Space: &space})
	return SpacePut{Name: space.Name, Version: space.Version, Created: true}
}

// putPolicy stores the next version of a policy, unless its content and canary share equal the latest version's. A
// canary is a version that campaigns try on a share of their samples, alongside the version that they follow.
func (s *State) putPolicy(c *PutPolicy) Event {
	policy := c.Policy
	if !sample.ValidName(policy.Name) {
		return *refuseName("name", policy.Name)
	}
	if r := checkAuthorAndReason(c.Author, c.Reason); r != nil {
		return *r
	}

	policy.Version = 0
	content, err := encoding.Marshal(&policy)
	if err != nil {
		return *refused(Invalid, "", "the policy cannot be encoded: %v", err)
	}

	versions := s.policies[policy.Name]
	if n := len(versions); n > 0 {
		last := *versions[n-1].Policy
		last.Version = 0
		isSame := c.Canary == versions[n-1].Canary && bytes.Equal(must(encoding.Marshal(&last)), content)
		if isSame && (len(c.Switch) == 0 || c.Next == n) {
			return PolicyPut{Name: policy.Name, Version: n}
		}
	}

	policy.Version = len(versions) + 1
	if r := checkCanary(c.Canary, policy.Version); r != nil {
		return *r
	}
	if c.Next != 0 && c.Next != policy.Version {
		return *refused(Stale, "version", "the next version of policy %q is %d, not %d",
			policy.Name, policy.Version, c.Next)
	}

	s.beginWrite()
	s.policies[policy.Name] = append(versions, PolicyVersion{
		Policy:   &policy,
		Document: c.Document,
		At:       s.logTime,
		Author:   c.Author,
		Reason:   c.Reason,
		Canary:   c.Canary,
		Rollout:  c.Rollout,
	})
	s.switchFollowers(c, policy.Version)
	return PolicyPut{Name: policy.Name, Version: policy.Version, Created: true}
}

// checkCanary rejects an invalid canary share, and a canary as a policy's first version.
func checkCanary(share uint32, version int) *Refused {
	if share == 0 {
		return nil
	}
	if err := decide.ValidateCanary(share); err != nil {
		return refused(Invalid, "canary", "%d/1,000,000 is not the share of a canary", share)
	}
	if version == 1 {
		return refused(Conflict, "canary", "the policy has no version yet that a canary could be tried beside").
			remedy("put it without a canary first")
	}
	return nil
}

// Canary returns the latest version of a policy if that version is a canary.
func (s *State) Canary(policy string) (PolicyVersion, bool) {
	if v, ok := versionAt(s.policies[policy], 0); ok && v.Canary > 0 {
		return v, true
	}
	return PolicyVersion{}, false
}

// canary returns the policy version that a campaign runs as a canary alongside its own, or 0.
func (s *State) canary(c *campaign) int {
	v, ok := s.Canary(c.spec.Policy)
	if !ok || s.takesSubmissions(c) || decide.TakesSubmissions(v.Policy) { // a job's round cannot be shared
		return 0
	}
	if v.Policy.Version != c.policyVersion && c.spec.TriesCanaries() && v.Rollout.Reaches(s.CampaignOwner(c.spec.Name)) {
		return v.Policy.Version
	}
	return 0
}

// registerGenerator records a generator's versions in order of first appearance.
func (s *State) registerGenerator(c *RegisterGenerator) Event {
	g := c.Generator
	if !sample.ValidName(g.Name) {
		return *refuseName("generator.name", g.Name)
	}
	if g.Version == "" || len(g.Version) > maxVersionLength {
		return *refuseLength("generator.version", g.Version, maxVersionLength)
	}

	for _, existing := range s.generators[g.Name] {
		if existing.Version == g.Version && existing != g {
			return *refused(Conflict, "generator.deterministic", "%s@%s is registered with deterministic=%v",
				g.Name, g.Version, existing.Deterministic).
				remedy("give what behaves otherwise another version")
		}
	}

	if c.Kronecker != nil {
		s.kronecker[g.Name] = *c.Kronecker
		delete(s.evenAssets, g.Name)
	}
	if c.EvenAssets {
		s.evenAssets[g.Name] = true
	}
	if slices.Contains(s.generators[g.Name], g) {
		return GeneratorRegistered{Generator: g}
	}
	s.generators[g.Name] = append(s.generators[g.Name], g)
	return GeneratorRegistered{Generator: g, Created: true}
}

// Registration returns the command that records a generator of a connecting worker, or nil if it would change nothing.
func (s *State) Registration(g loop.Generator) *RegisterGenerator {
	if slices.Contains(s.generators[g.Name], g) {
		return nil
	}
	return &RegisterGenerator{Generator: g}
}

// maxVersionLength bounds the version of a generator or model, in bytes.
const maxVersionLength = 128

// Space returns a version of a space; version 0 is the latest.
func (s *State) Space(name string, version int) (SpaceVersion, bool) {
	return versionAt(s.spaces[name], version)
}

// SpaceVersions returns all versions of a space, oldest first. The spaces are shared and must not be modified.
func (s *State) SpaceVersions(name string) []SpaceVersion { return slices.Clone(s.spaces[name]) }

// Spaces returns the latest version of every space, sorted by name.
func (s *State) Spaces() []SpaceVersion { return latestVersions(s.spaces) }

// Policy returns a version of a policy. Version 0 selects the stable version: the latest that is not a canary.
func (s *State) Policy(name string, version int) (PolicyVersion, bool) {
	if version == 0 {
		return stableVersion(s.policies[name])
	}
	return versionAt(s.policies[name], version)
}

// stableVersion returns the latest version that is not a canary. The first version never is one.
func stableVersion(versions []PolicyVersion) (PolicyVersion, bool) {
	for _, v := range slices.Backward(versions) {
		if v.Canary == 0 {
			return v, true
		}
	}
	return PolicyVersion{}, false
}

// PolicyVersions returns all versions of a policy, oldest first. The policies are shared and must not be modified.
func (s *State) PolicyVersions(name string) []PolicyVersion { return slices.Clone(s.policies[name]) }

// Policies returns the stable version of every policy, sorted by name.
func (s *State) Policies() []PolicyVersion {
	all := make([]PolicyVersion, 0, len(s.policies))
	for _, name := range lists.SortedKeys(s.policies) {
		v, _ := stableVersion(s.policies[name])
		all = append(all, v)
	}
	return all
}

// Generators returns every known version of every generator, sorted by name and then by order of registration.
func (s *State) Generators() []loop.Generator {
	var all []loop.Generator
	for _, name := range lists.SortedKeys(s.generators) {
		all = append(all, s.generators[name]...)
	}
	return all
}

// versionAt returns a version by its number, counted from 1; 0 selects the latest.
func versionAt[T any](versions []T, version int) (T, bool) {
	if version == 0 {
		version = len(versions)
	}
	if version < 1 || version > len(versions) {
		var zero T
		return zero, false
	}
	return versions[version-1], true
}

func latestVersions[T any](named map[string][]T) []T {
	all := make([]T, 0, len(named))
	for _, name := range lists.SortedKeys(named) {
		versions := named[name]
		all = append(all, versions[len(versions)-1])
	}
	return all
}

// RegisterClasses appends new object classes to a space, numbering them after the existing ones. Result:
// ClassesRegistered.
type RegisterClasses struct {
	Space   string             `cbor:"1,keyasint"`
	Classes []loop.ObjectClass `cbor:"2,keyasint"`
}

// ClassesRegistered is the result of RegisterClasses: all classes of the space. The slice is shared.
type ClassesRegistered struct{ Classes []loop.ObjectClass }

func (ClassesRegistered) event() {}

func (s *State) registerClasses(c *RegisterClasses) Event {
	if len(s.spaces[c.Space]) == 0 {
		return *notFound("space", c.Space)
	}

	for i := range c.Classes {
		if err := c.Classes[i].Validate(); err != nil {
			return *refused(Invalid, "classes", "%v", err)
		}
	}

	all, changed := loop.WithClasses(s.classes[c.Space], c.Classes)
	tooManyKeypoints := func(class loop.ObjectClass) bool { return len(class.Keypoints) > loop.MaxKeypoints }
	if len(all) > loop.MaxObjectClasses || slices.ContainsFunc(all, tooManyKeypoints) {
		return *refused(Conflict, "classes",
			"space %q would have more than %d classes, or a class more than %d keypoints",
			c.Space, loop.MaxObjectClasses, loop.MaxKeypoints)
	}

	if changed {
		s.beginWrite()
		s.classes[c.Space] = all
	}
	return ClassesRegistered{all}
}

// Classes returns the object classes of a space, ordered by number. The slice is shared and must not be modified.
func (s *State) Classes(space string) []loop.ObjectClass { return s.classes[space] }
