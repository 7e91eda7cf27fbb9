package spec

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"
	"strings"

	"hone/internal/invalid"
	"hone/loop"
)

// defaultPolicy is the policy of a campaign that names none. Servers have it built in.
const defaultPolicy = "hone"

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
	d, root, err := openDocument(doc,
		"name", "owner", "space", "policy", "generator", "settings", "settings_for", "hold", "seed",
		"samples", "rounds", "first_samples", "search", "make", "evaluation", "learn_from",
		"gates", "tilt_by", "false_rejections", "forbid_licenses", "unit_size", "max_attempts", "quota_by",
		"price", "money", "until", "advance", "decide", "canaries", "priority", "deadline", "follow_target")
	if err != nil {
		return loop.Campaign{}, err
	}

	c := loop.Campaign{
		Rounds:      1,
		UnitSize:    loop.DefaultUnitSize,
		MaxAttempts: loop.DefaultMaxAttempts,
		Advance:     loop.AdvanceSealed,
		Decide:      loop.DecideAuto,
	}

	makeList := root.get("make")
	if makeList == nil {
		c.Policy = defaultPolicy
	}

	// Each accessor sets its field if the key is present. Errors are collected in d, and returned at the end.
	root.required().text("name", &c.Name)
	root.text("owner", &c.Owner)
	root.required().text("space", &c.Space)
	root.text("policy", &c.Policy)
	root.required().text("generator", &c.Generator)
	if name, version, _ := strings.Cut(c.Generator, "@"); version != "" {
		c.Generator = name
		c.GeneratorVersion = version
	}
	if n := root.get("settings"); n != nil {
		c.Settings = d.readTexts(n, "settings", "for example {fidelity: draft}", "setting to value", "a value")
	}

	if !root.count("seed", math.MaxUint64, &c.Seed) {
		c.Seed = DefaultSeed(c.Name)
	}

	root.count("samples", math.MaxInt64, &c.Samples)
	root.smallCount("rounds", &c.Rounds)
	root.count("first_samples", math.MaxInt64, &c.FirstSamples)

	// A price needs gpu_hour, per_million or both.
	price := root.section("price", "gpu_hour", "per_million", "currency")
	if n := price.get("per_million"); n != nil {
		c.Price.PerMillion = d.readUsagePrices(n)
	} else {
		price.getRequired("gpu_hour") // records an error if the key is missing
	}

	price.positive("gpu_hour", "what an hour of a generator's work costs", &c.Price.GPUHour)
	price.text("currency", &c.Price.Currency)
	readMoney(root, &c)

	for path, n := range root.items("forbid_licenses", 256) {
		var id string
		if d.readText(n, path, &id) {
			c.ForbidLicenses = append(c.ForbidLicenses, id)
		}
	}

	root.smallCount("unit_size", &c.UnitSize)
	root.smallCount("max_attempts", &c.MaxAttempts)
	root.text("quota_by", &c.QuotaBy)
	root.text("advance", &c.Advance)
	root.text("decide", &c.Decide)
	root.text("canaries", &c.Canaries)
	if c.Canaries == loop.CanariesTry {
		c.Canaries = "" // the default is stored as empty
	}

	root.bool("follow_target", &c.FollowTarget)
	root.parse("priority", func(text string) (err error) {
		c.Priority, err = loop.ParsePriority(text)
		return err
	})
	root.parse("deadline", func(text string) (err error) {
		c.Deadline, err = loop.ParseDeadline(text)
		return err
	})

	c.Gates, c.GateSetups = d.readGates(root)
	root.text("tilt_by", &c.TiltBy)
	root.positive("false_rejections", "a share such as 0.001, for 0.1%", &c.FalseRejections)
	for path, n := range root.allItems("learn_from") {
		c.LearnFrom = append(c.LearnFrom, d.readLearnFrom(n, path))
	}

	// The remaining keys name factors and levels, so they need the space.
	space, err := d.findSpace(root, c.Space, lookup)
	if err != nil {
		return loop.Campaign{}, err
	}
	c.Space, _, _ = strings.Cut(c.Space, "@") // only lookup needs the version

	if makeList != nil {
		c.Make = d.readMake(space, root)
		if root.get("samples") == nil {
			c.Samples = loop.Requested(c.Make)
		}
	}

	for path, n := range root.allItems("settings_for") {
		c.SettingsFor = append(c.SettingsFor, d.readSettingsRule(space, n, path))
	}

	c.Hold = root.predicates("hold", space)
	if root.get("until") != nil {
		c.Until = d.readUntil(space, root)
	}

	d.readEvaluation(space, root.section("evaluation", "target", "mixture", "probe", "pinned"), &c.Evaluation)
	readSearch(root, &c)

	// Validate a copy with a placeholder for a missing price, because the server's budget may still supply one.
	priced := c
	priced.Price.GPUHour = cmp.Or(c.Price.GPUHour, 1)
	if err := d.validated(func() error { return priced.Validate(space) }); err != nil {
		return loop.Campaign{}, err
	}
	return c, nil
}

// readMoney reads the key money. It needs c's rounds and first samples.
func readMoney(root object, c *loop.Campaign) {
	if root.get("money") == nil {
		return
	}
	root.positive("money", "an amount above 0; leave it out for no bound", &c.Money)

	// With only money as its limit, the campaign's number of samples is a first plan, which it revises as it learns
	// what a sample costs. Each round is planned with first_samples or PilotSamples, whichever is more.
	c.ByMoney = root.get("samples") == nil && root.get("make") == nil
	if c.ByMoney {
		c.Samples = uint64(c.Rounds) * max(loop.PilotSamples, min(c.FirstSamples, loop.MaxQuota))
	}
}

// readLearnFrom reads an entry of learn_from.
func (d *document) readLearnFrom(n *node, field string) loop.LearnFrom {
	var l loop.LearnFrom
	o := d.object(n, field, "model_line", "eval_set", "task", "metric", "importance")
	o.required().text("model_line", &l.ModelLine)
	o.text("eval_set", &l.EvalSet)
	o.text("task", &l.Task)
	o.text("metric", &l.Metric)
	o.positive("importance", "a number above 0; 1 if it is left out", &l.Importance)
	return l
}

// By default, a search has as many rounds as possible within these bounds. Each round is one step of the tilt, which
// needs enough scores to tell effects from noise.
const (
	maxSearchRounds       = 8
	minSearchRoundSamples = 100
)

// readSearch reads the key search, and adds its samples and rounds to the campaign's totals. A search is a series of
// small rounds at the start of a campaign that fit the tilt, the weights of the levels, to the sample scores.
func readSearch(root object, c *loop.Campaign) {
	search := root.section("search", "samples", "rounds")
	if !search.present() {
		return
	}

	search.required().count("samples", loop.MaxQuota-1, &c.SearchSamples)
	c.SearchRounds = int(max(1, min(maxSearchRounds, c.SearchSamples/minSearchRoundSamples)))
	search.smallCount("rounds", &c.SearchRounds)

	c.Samples += c.SearchSamples
	c.Rounds += c.SearchRounds
}

// findSpace looks up the campaign's space. If the name is missing or unknown it returns nil and no error: a validation
// error has been recorded in d, and parsing goes on to find others. Only a failure of lookup itself is returned.
func (d *document) findSpace(root object, name string, lookup func(string) (*loop.Space, error)) (*loop.Space, error) {
	n := root.get("space")
	if n == nil || name == "" {
		// A missing key, or a value of the wrong kind, was reported when the key was read.
		if n != nil && n.kind == text {
			d.reject(n, "space", "", "the space has no name")
		}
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

// readMake reads the requests of a campaign without a feedback loop. If space is nil, their slices are skipped.
func (d *document) readMake(space *loop.Space, root object) []loop.Request {
	items := root.list("make")
	if n := root.get("make"); n.kind == sequence && len(items) == 0 {
		d.reject(n, "make", "for example [{where: {light: low}, count: 100}]", "nothing is listed")
	}

	requests := make([]loop.Request, len(items))
	for i, n := range items {
		o := d.object(n, indexPath("make", i), "where", "count")
		requests[i].Slice = o.predicates("where", space)
		o.required().count("count", math.MaxInt64, &requests[i].Count)
	}
	return requests
}

// readSettingsRule reads an entry of settings_for. If space is nil, its slice is skipped.
func (d *document) readSettingsRule(space *loop.Space, n *node, field string) (r loop.SettingsRule) {
	o := d.object(n, field, "split", "slice", "settings")
	o.text("split", &r.Split)
	r.Slice = o.slice("slice", space)
	if settings := o.getRequired("settings"); settings != nil {
		r.Settings = d.readTexts(settings, o.path("settings"),
			"for example {fidelity: final}", "setting to value", "a value")
	}
	return r
}

// readEvaluation reads the evaluation plan. If space is nil, its slices are skipped.
func (d *document) readEvaluation(space *loop.Space, o object, plan *loop.EvaluationPlan) {
	o.count("target", math.MaxInt64, &plan.Target)
	o.count("mixture", math.MaxInt64, &plan.Mixture)
	o.count("probe", math.MaxInt64, &plan.Probe)
	for path, n := range o.allItems("pinned") {
		p := d.object(n, path, "slice", "count")
		pinned := loop.Pinned{Slice: p.required().slice("slice", space)}
		p.required().count("count", math.MaxInt64, &pinned.Count)
		plan.Pinned = append(plan.Pinned, pinned)
	}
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
