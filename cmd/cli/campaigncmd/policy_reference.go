package campaigncmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/goccy/go-yaml"
	"github.com/urfave/cli/v3"

	"hone/api"
	"hone/api/spec"
	"hone/api/spec/usage"
	"hone/cmd/cli/cmdutil"
	"hone/internal/humanize"
	"hone/internal/lists"
	"hone/loop"
	"hone/loop/decide"
	"hone/loop/sample"
	"hone/runner/project"
)

// Wherever a command or a campaign's document takes a POLICY, that is FILE, NAME or NAME@VERSION. findPolicy reads all
// three, and a policyStore makes a file's policy available to a campaign.

const policyHelp = "POLICY is a file, a name or NAME@VERSION."

// policyDocument is a parsed policy. Its Version is 0 for a file, and for a built-in policy that no campaign has used.
type policyDocument struct {
	decide.Policy
	// source is the server's response, or its equivalent for a file.
	source api.Definition
	// label is the path or NAME@VERSION. isPinned says that the user gave the version.
	label            string
	isFile, isPinned bool
}

// findPolicy reads the policy that a reference names. A name means the stable version.
func findPolicy(ctx context.Context, cmd *cli.Command, reference string) (policyDocument, error) {
	if reference != "-" && !spec.IsPolicyFile(reference) {
		return storedPolicy(ctx, cmd, reference)
	}

	policy, err := readPolicy(cmd, reference)
	if !project.Exists(reference) && sample.ValidName(reference) { // a name may end in .json
		if stored, storedErr := storedPolicy(ctx, cmd, reference); storedErr == nil {
			return stored, nil
		}
	}
	return policy, err
}

// preferFile makes a reference a path if a document has that name, even without an extension. It is for the commands
// that mostly get files. A program such as ./hone is no document.
func preferFile(reference string) string {
	info, err := os.Stat(reference)
	isDocument := err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o111 == 0
	if isDocument && !spec.IsPolicyFile(reference) {
		return "." + string(filepath.Separator) + reference
	}
	return reference
}

// policyOfCampaign returns the reference in the campaign's document at path. A file is relative to that document.
func policyOfCampaign(path string, document []byte) string {
	reference := spec.PolicyReference(document)
	if !spec.IsPolicyFile(reference) || filepath.IsAbs(reference) {
		return reference
	}

	file := filepath.Join(filepath.Dir(path), reference)
	if !project.Exists(file) && !project.Exists(reference) && sample.ValidName(reference) {
		return reference // a name may end in .json
	}
	return preferFile(file)
}

func readPolicy(cmd *cli.Command, path string) (policyDocument, error) {
	return cmdutil.ParseFile(cmd, path, func(text []byte) (policyDocument, error) {
		policy, err := spec.ParsePolicy(text)
		if err != nil {
			return policyDocument{}, err
		}

		source := api.Definition{
			Name:     policy.Name,
			Owner:    policy.Owner,
			Document: string(text),
			Settings: spec.FormatPolicy(&policy),
		}
		label := path
		if path == "-" {
			label = "the standard input"
		}
		return policyDocument{Policy: policy, source: source, label: label, isFile: true}, nil
	})
}

// storedPolicy fetches NAME[@VERSION].
func storedPolicy(ctx context.Context, cmd *cli.Command, reference string) (policyDocument, error) {
	name, version, err := usage.ParseVersioned(reference)
	if err != nil {
		return policyDocument{}, err
	}
	source, err := cmdutil.NewClient(cmd).ShowPolicy(ctx, name, version)
	if err != nil {
		return policyDocument{}, err
	}

	// The server's settings keep the defaults of the release that stored the version.
	policy, err := spec.ParsePolicy([]byte(source.Settings))
	if err != nil {
		return policyDocument{}, fmt.Errorf("policy %s: %w", reference, err)
	}
	policy.Version = source.Version

	label := name + humanize.Optional("@%d", source.Version)
	return policyDocument{Policy: policy, source: source, label: label, isPinned: version > 0}, nil
}

// policyName returns the stored policy that a reference is about, and the version if it gives one.
func policyName(ctx context.Context, cmd *cli.Command, reference string) (name string, version int, err error) {
	if reference != "-" && !spec.IsPolicyFile(reference) {
		return usage.ParseVersioned(reference)
	}
	policy, err := findPolicy(ctx, cmd, reference)
	return policy.Name, 0, err
}

// policyVersion is like policyName, but a file stands for the newest version that has its settings.
func policyVersion(ctx context.Context, cmd *cli.Command, reference string) (name string, version int, err error) {
	if reference != "-" && !spec.IsPolicyFile(reference) {
		return usage.ParseVersioned(reference)
	}
	file, err := findPolicy(ctx, cmd, reference)
	if err != nil || !file.isFile {
		return file.Name, 0, err
	}

	stable, err := storedPolicy(ctx, cmd, file.Name)
	if err != nil {
		return "", 0, err
	}
	for version := stable.source.Versions; version > 0; version-- {
		stored, err := storedPolicy(ctx, cmd, humanize.Versioned(file.Name, version))
		if err != nil || len(stored.Changes(&file.Policy)) == 0 {
			return file.Name, version, err
		}
	}
	return "", 0, loop.NotFound("", "no version of policy %s has the settings of %s; to compare them: hone policy diff %[2]s",
		file.Name, reference)
}

// editedPolicy reads the POLICY and the flags of a command that changes a policy. find is policyName or policyVersion.
// The version that it finds must be the latest, as with --expect.
func editedPolicy(
	ctx context.Context, cmd *cli.Command, reference string,
	find func(context.Context, *cli.Command, string) (string, int, error),
) (name string, why api.Because, err error) {
	why, err = readEditFlags(cmd)
	if err != nil {
		return "", why, err
	}

	name, version, err := find(ctx, cmd, reference)
	if err == nil && version > 0 && why.Expected > 0 && version != why.Expected {
		err = usage.Errorf("%s is version %d, but --expect is %d", reference, version, why.Expected)
	}
	why.Expected = cmp.Or(why.Expected, version)
	return name, why, err
}

// decidesLike reports whether two policies differ in nothing but their names and owners.
func (p *policyDocument) decidesLike(other *policyDocument) bool {
	return !slices.ContainsFunc(p.Changes(&other.Policy), func(c decide.PolicyChange) bool {
		return c.Key != "name" && c.Key != "owner"
	})
}

// policyStore stores the policies of files for campaigns, without changing what a name means to other campaigns (C52).
// It chooses all names first, so that a command can validate its campaigns before it stores anything.
type policyStore struct {
	cmd *cli.Command
	// user is the campaign or the experiment that needs the policies, and owner is its owner.
	user, owner string
	pending     []policyDocument
}

// reference returns what a campaign's document must say to get exactly this policy.
func (s *policyStore) reference(ctx context.Context, policy policyDocument) (string, error) {
	if !policy.isFile {
		if policy.isPinned {
			return humanize.Versioned(policy.Name, max(1, policy.Version)), nil
		}
		return policy.Name, nil
	}

	// A file keeps its name if that is free, or already means these settings.
	namesake, found, err := s.lookUp(ctx, policy.Name)
	switch {
	case err != nil:
		return "", err
	case !found:
		s.pending = append(s.pending, policy)
		return policy.Name, nil
	case len(namesake.Changes(&policy.Policy)) == 0:
		return policy.Name, nil
	}

	copied, err := s.renamed(policy)
	if err != nil {
		return "", err
	}
	cmdutil.Notef(s.cmd, "%s differs from %s, which stays as it is; %s gets it as the policy %s",
		policy.label, namesake.label, s.user, copied.Name)

	// The copy's first version is this file's, even if a user has edited the copy since.
	earlier, found, err := s.lookUp(ctx, copied.Name)
	if !found {
		s.pending = append(s.pending, copied)
	}
	if earlier.Version > 1 {
		return humanize.Versioned(copied.Name, 1), err
	}
	return copied.Name, err
}

// lookUp returns the pending or stored policy of a name.
func (s *policyStore) lookUp(ctx context.Context, name string) (_ policyDocument, found bool, _ error) {
	if policy, ok := lists.First(s.pending, func(p policyDocument) bool { return p.Name == name }); ok {
		return policy, true, nil
	}
	policy, err := storedPolicy(ctx, s.cmd, name)
	if errors.Is(err, loop.ErrNotFound) {
		return policy, false, nil
	}
	return policy, err == nil, err
}

// renamed returns a copy of a file's policy for the store's user. Its name ends in a digest of that user and of the
// settings, so the same command finds the copy again, and another edit never replaces it.
func (s *policyStore) renamed(policy policyDocument) (policyDocument, error) {
	const maxPrefix = 54 // a name has at most 63 characters
	digest := sha256.Sum256([]byte(s.user + "\n" + policy.source.Settings))
	policy.Name = fmt.Sprintf("%.*s-%x", maxPrefix, policy.Name, digest[:4])
	keys := []yaml.MapItem{{Key: "name", Value: policy.Name}}
	if s.owner != policy.Owner { // the copy is not the property of the original's owner
		policy.Owner = s.owner
		keys = append(keys, yaml.MapItem{Key: "owner", Value: s.owner})
	}

	text, err := project.WithKeys([]byte(policy.source.Document), true /* replace */, keys...)
	policy.source.Document = string(text)
	return policy, err
}

// put stores the policies that reference has named.
func (s *policyStore) put(ctx context.Context) error {
	why := api.Because{Author: cmdutil.AuditInfo(s.cmd).Author, Reason: "for " + s.user}
	for _, policy := range s.pending {
		if _, err := cmdutil.NewClient(s.cmd).PutPolicy(ctx, []byte(policy.source.Document), why); err != nil {
			return fmt.Errorf("store the policy of %s: %w", policy.label, err)
		}
	}
	s.pending = nil
	return nil
}

// withStoredPolicy returns the campaign's document at path as the server needs it. If its policy is a file, it stores
// that, and names it instead.
func withStoredPolicy(ctx context.Context, cmd *cli.Command, path string, document []byte) ([]byte, error) {
	if !spec.IsPolicyFile(spec.PolicyReference(document)) {
		return document, nil
	}

	campaign, err := parseCampaign(ctx, cmd, path, document)
	if err != nil {
		return nil, err
	}
	policy, err := findPolicy(ctx, cmd, policyOfCampaign(path, document))
	if err != nil {
		return nil, fmt.Errorf("the policy of %s: %w", path, err)
	}

	store := policyStore{cmd: cmd, user: campaign.Name, owner: campaign.Owner}
	reference, err := store.reference(ctx, policy)
	if err != nil {
		return nil, err
	}
	document, err = spec.WithPolicyReference(document, reference)
	if err != nil {
		return nil, err
	}
	return document, store.put(ctx)
}
