package spec

import (
	"hone/loop/decide"
	"hone/loop/space"
)

// policyDocument declares the keys of a policy. Pins and bans have different keys, although both are overrides.
type policyDocument struct {
	decide.Policy
	Pins []pinEntry `key:"pins" limit:"100" doc:"Slices that get a fixed share of every training mixture, as their own component, regardless of the evidence. Their shares plus shares.base must be at most 1."`
	Bans []banEntry `key:"bans" limit:"100" doc:"Slices that are never boosted or probed, including any slice inside them; sample scores do not raise the levels that they name. Their rows still count as evidence."`
}

// banEntry declares the keys of a ban.
type banEntry struct {
	Slice   map[string]string `key:"slice" required:"true" ref:"slice" doc:"The slice."`
	Author  string            `key:"author" ref:"author"`
	Reason  string            `key:"reason" ref:"reason"`
	Expires string            `key:"expires" ref:"expires"`
}

// pinEntry declares the keys of a pin.
type pinEntry struct {
	banEntry
	Share float64 `key:"share" required:"true" after:"slice" schema:"minimum: 0.000001, exclusiveMaximum: 1" doc:"Its share of every training mixture."`
}

// override returns the entry as a pin with the given share, or as a ban if that is 0.
func (e banEntry) override(share float64) space.Override {
	return space.Override{Slice: e.Slice, Share: share, Author: e.Author, Reason: e.Reason, Expires: e.Expires}
}

// ParsePolicy parses a policy document. Omitted settings keep their values from decide.DefaultPolicy.
func ParsePolicy(doc []byte) (decide.Policy, error) {
	d, root, err := openDeclared[policyDocument](doc)
	if err != nil {
		return decide.Policy{}, err
	}

	// The objective and the presence of sign_off change defaults, so they are applied before the other keys are read.
	keys := policyDocument{Policy: decide.DefaultPolicy()}
	p := &keys.Policy
	objective := "accuracy"
	root.text("objective", &objective)
	decide.SetObjective(p, objective)
	if root.get("sign_off") != nil {
		p.SignOff = decide.DefaultSignOff()
	}

	root.readKeys(&keys)
	if p.Failures == decide.FailuresAuto {
		p.Failures = ""
	}
	for _, pin := range keys.Pins {
		p.Pins = append(p.Pins, pin.override(pin.Share))
	}
	for _, ban := range keys.Bans {
		p.Bans = append(p.Bans, ban.override(0))
	}

	if err := d.validated(p.Validate); err != nil {
		return decide.Policy{}, err
	}
	return *p, nil
}

// readTexts reads a mapping from any key to a scalar, as it was written. example, mappingDesc and valueDesc are phrases
// for its error messages.
func (d *document) readTexts(n *node, field, example, mappingDesc, valueDesc string) map[string]string {
	if !d.expect(n, mapping, field, example, "a mapping from "+mappingDesc) {
		return nil
	}

	names := make(map[string]string, min(len(n.keys), space.MaxOrder))
	for i, key := range n.keys {
		subfield := field + "." + key.text
		d.nodeByPath[subfield] = n.items[i] // lets a later validation error find its line and column
		if !n.items[i].isScalar() {
			d.reject(n.items[i], subfield, "", "%s is expected, not %s", valueDesc, n.items[i].kind)
			continue
		}
		names[key.text] = n.items[i].text
	}
	return names
}
