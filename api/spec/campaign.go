package spec

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"hone/internal/humanize"
	"hone/internal/invalid"
	"hone/loop"
	"hone/loop/keytag"
	"hone/loop/sample"
	"hone/loop/space"
)

// defaultPolicy is the policy of a campaign that names none. Servers have it built in.
const defaultPolicy = "hone"

// pinnedPolicy matches NAME@VERSION.
var pinnedPolicy = regexp.MustCompile(`^[^@/]+@[1-9][0-9]{0,8}$`)

// campaignDocument declares the keys of a campaign.
type campaignDocument struct {
	loop.Campaign
	Reuse  string         `key:"reuse" after:"draws" doc:"A label, which hone run sets on a fleet. Campaigns with the same label, owner and space take equal samples from each other, if their generator is that of a project."`
	Search *searchSection `key:"search" after:"first_samples" doc:"Additional rounds that come first, and steer as any round does. The dataset versions of the later rounds omit their samples."`
}

// searchSection declares the keys of a campaign's search: a series of small rounds at its start that fit the tilt, the
// weights of the levels, to the sample scores.
type searchSection struct {
	Samples uint64 `key:"samples" required:"true" limit:"4294967295" ref:"count" doc:"The number of samples in the search, in addition to the campaign's samples."`
	Rounds  int    `key:"rounds" schema:"minimum: 1, maximum: 9999" doc:"The number of equal rounds in the search, in addition to the campaign's rounds. Default: one per 100 samples, at most 8."`
}

// ParseCampaign parses a campaign document. Slices refer to factors by name, so it calls lookup for the space. For an
// unknown space, lookup returns a *loop.Error, or nil and no error. Any other error is the caller's failure, and is
// returned wrapped.
//
// lookup gets the key space as it is written: NAME, or NAME@VERSION.
//
// A campaign has either a policy or an explicit list of requests under make.
//
// A campaign with money but no samples requests as many samples as the money pays for. A document with money
// needs no price, because the server's budget may supply one: [loop.Campaign.Validate] rejects a campaign that has
// none.
//
// Defaults: the policy "hone", one round, units of loop.DefaultUnitSize, loop.DefaultMaxAttempts
// attempts, no gates, advance "sealed", decide "auto", and DefaultSeed.
func ParseCampaign(doc []byte, lookup func(space string) (*loop.Space, error)) (loop.Campaign, error) {
	d, root, err := openDeclared[campaignDocument](doc)
	if err != nil {
		return loop.Campaign{}, err
	}

	// Slices name factors and levels, so the space comes first.
	d.space, err = d.findSpace(root, lookup)
	if err != nil {
		return loop.Campaign{}, err
	}

	keys := keytag.Defaults[campaignDocument]()
	c := &keys.Campaign
	if root.get("make") == nil {
		c.Policy = defaultPolicy
	}
	root.readKeys(&keys)
	c.Gates, c.GateSetups = d.readGates(root)
	c.Block = readBlock(root)

	// A price needs gpu_hour, per_million or both.
	price := root.get("price")
	if price != nil && child(price, "per_million") == nil {
		object{document: d, node: price, field: "price"}.getRequired("gpu_hour") // records an error if it is missing
	}

	toStoredForm(root, c)
	planSamples(root, c)
	if keys.Search != nil {
		addSearch(root, c, keys.Search)
	}

	// Validate a copy with a placeholder for a missing price, because the server's budget may still supply one.
	priced := *c
	priced.Price.GPUHour = cmp.Or(c.Price.GPUHour, 1)
	if IsPolicyFile(c.Policy) { // the caller replaces it with the name of a stored policy
		priced.Policy = defaultPolicy
	}
	if err := d.validated(func() error { return priced.Validate(d.space) }); err != nil {
		return loop.Campaign{}, err
	}
	return *c, nil
}

// readBlock reads the key block: a number, or auto.
func readBlock(root object) (size int) {
	n := root.get("block")
	if n == nil {
		return 0
	}
	if n.text == "auto" {
		return space.BlockAuto
	}

	size, err := strconv.Atoi(n.text)
	if err != nil || size < 1 || size > sample.MaxUnit {
		root.reject(n, "block", fmt.Sprintf("auto, or 1 to %d", sample.MaxUnit), "%q is not a block size", n.text)
		return 0
	}
	return size
}

// toStoredForm converts the values that a campaign stores differently from its document.
func toStoredForm(root object, c *loop.Campaign) {
	if root.get("follow_deployment") == nil {
		isPinned := strings.Contains(c.Space, "@")
		c.FollowDeployment = c.SamplesPerRound > 0 && !isPinned
	}
	c.Space = humanize.Unversioned(c.Space) // only the lookup needs the version
	if pinnedPolicy.MatchString(c.Policy) { // the server reads the version with PolicyReference
		c.Policy = humanize.Unversioned(c.Policy)
		c.Canaries = cmp.Or(c.Canaries, loop.CanariesNone)
	}
	if name, version, _ := strings.Cut(c.Generator, "@"); version != "" {
		c.Generator = name
		c.GeneratorVersion = version
	}
	if root.get("seed") == nil {
		c.Seed = DefaultSeed(c.Name)
	}
	if c.Canaries == loop.CanariesTry {
		c.Canaries = "" // the default is stored as empty
	}
	if c.Draws == "joint" {
		c.Draws = ""
	}
	if c.Weights == "round" {
		c.Weights = ""
	}
	if c.RetiredSamples == "keep" {
		c.RetiredSamples = ""
	}
	if root.get("until") != nil && c.Until == nil {
		c.Until = []loop.Until{}
	}
}

// planSamples rejects an empty list under make, and derives the number of samples if the document has none.
func planSamples(root object, c *loop.Campaign) {
	makeList := root.get("make")
	if makeList != nil && makeList.kind == sequence && len(c.Make) == 0 {
		root.reject(makeList, "make", "for example [{where: {light: low}, count: 100}]", "nothing is listed")
	}

	switch {
	case root.get("samples_per_round") != nil:
		planFirstRound(root, c)
	case root.get("samples") != nil:
	case makeList != nil:
		c.Samples = space.Requested(c.Make)
	case root.get("money") != nil:
		// With only money as its limit, the campaign's number of samples is a first plan, which it revises as it learns
		// what a sample costs. Each round is planned with first_samples or PilotSamples, whichever is more.
		c.ByMoney = true
		c.Samples = uint64(c.Rounds) * max(loop.PilotSamples, min(c.FirstSamples, sample.MaxQuota))
	}
}

// planFirstRound sets the totals of a campaign without a last round, which plans one round at a time.
func planFirstRound(root object, c *loop.Campaign) {
	for _, key := range []string{"samples", "rounds", "make"} {
		if root.get(key) != nil {
			root.rejectKey(key, "remove one of the two keys", "a campaign with samples_per_round has no last round")
		}
	}
	if c.SamplesPerRound == 0 {
		root.rejectKey("samples_per_round", "at least 1", "the rounds would have no training samples")
	}

	c.Samples = cmp.Or(c.FirstSamples, c.SamplesPerRound)
	c.FirstSamples = 0
}

// By default, a search has as many rounds as possible within these bounds. Each round is one step of the tilt, which
// needs enough scores to tell effects from noise.
const (
	maxSearchRounds       = 8
	minSearchRoundSamples = 100
)

// addSearch adds a search's samples and rounds to the campaign's totals.
func addSearch(root object, c *loop.Campaign, search *searchSection) {
	c.SearchSamples = search.Samples
	c.SearchRounds = search.Rounds
	if child(root.get("search"), "rounds") == nil {
		c.SearchRounds = int(max(1, min(maxSearchRounds, c.SearchSamples/minSearchRoundSamples)))
	}

	c.Samples += c.SearchSamples
	c.Rounds += c.SearchRounds
}

// findSpace looks up the campaign's space. If the name is missing or unknown it returns nil and no error: a validation
// error is recorded in d, and parsing goes on to find others. Only a failure of lookup itself is returned.
func (d *document) findSpace(root object, lookup func(string) (*loop.Space, error)) (*loop.Space, error) {
	n := root.get("space")
	if n == nil || n.kind != text {
		return nil, nil // reported when the key is read
	}
	name := n.text
	if name == "" {
		d.reject(n, "space", "", "the space has no name")
		return nil, nil
	}

	space, err := lookup(name)
	if err != nil {
		fieldErr, ok := invalid.As(err)
		if !ok {
			return nil, fmt.Errorf("spec: look up space %q: %w", name, err)
		}
		spaceErr := *fieldErr
		spaceErr.Field = "space"
		d.add(n, &spaceErr)
		return nil, nil
	}

	if space == nil {
		d.reject(n, "space", "put the space first", "there is no space %q", name)
	}
	return space, nil
}

// DefaultSeed is the seed of a campaign that names none: the first 8 bytes,
// big-endian, of SHA-256 over "hone/campaign/1" and the campaign's name. Two
// clusters given the same document make the same samples.
func DefaultSeed(name string) uint64 {
	sum := sha256.Sum256([]byte("hone/campaign/1" + name))
	return binary.BigEndian.Uint64(sum[:])
}

// readUsagePrices reads price.per_million.
func (d *document) readUsagePrices(n *node) *loop.UsagePrices {
	const field = "price.per_million"
	if !d.expect(n, mapping, field, "for example {input_tokens: 0.15, output_tokens: 0.60}",
		"a mapping from usage to price") {
		return nil
	}

	prices := loop.UsagePrices{}
	for i, key := range n.keys {
		subfield := field + "." + key.text
		price := 0.0
		d.nodeByPath[subfield] = n.items[i] // lets a later validation error find its line and column
		d.readNumber(n.items[i], subfield, &price)
		prices[key.text] = price
	}
	return &prices
}

// LimitsUnitSize reports whether a campaign's document has the key unit_size. Its value is then a limit, even if it
// equals the default.
func LimitsUnitSize(doc []byte) bool {
	root, err := parse(doc)
	return err == nil && root != nil && child(root, "unit_size") != nil
}
