package spec

import (
	"strings"

	"hone/loop"
)

// ParsePools parses only the pools of a fleet document.
func ParsePools(doc []byte) ([]FleetPool, error) {
	d, root, err := openDeclared[Fleet](doc)
	if err != nil {
		return nil, err
	}
	f := Fleet{Pools: d.readPools(root)}
	d.checkListedNames("pools", f.poolNames())
	if err := d.err(); err != nil {
		return nil, err
	}
	return f.Pools, withPosition(f.Validate(), d.nodeByPath, d.root)
}

// ParsePool parses a pool in the compact form used in addresses: its name, then its keys, as in
// h100-spot,type:h100,count:100,price:1.25. The error is a *loop.Error.
func ParsePool(text string) (FleetPool, error) {
	// Rewrite the text as a fleet document of one line. The line number is removed from an error.
	name, keys, _ := strings.Cut(text, ",")
	doc := "pools: [{name: " + name
	for key := range strings.SplitSeq(keys, ",") {
		key = strings.TrimSpace(key)
		if key != "" {
			doc += ", " + strings.Replace(key, ":", ": ", 1)
		}
	}

	pools, err := ParsePools([]byte(doc + "}]"))
	if err != nil {
		return FleetPool{}, &loop.Error{
			Field:   "pool",
			Problem: strings.TrimPrefix(err.Error(), "1:"),
			Remedy:  "for example h100-spot,type:h100,count:100,price:1.25,preemptions:0.05",
		}
	}
	return pools[0], nil
}
