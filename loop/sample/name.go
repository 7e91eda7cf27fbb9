package sample

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hone/internal/invalid"
)

// Domain is the purpose of a sample. The round assigns it and it never changes (C7). Components are numbered
// within their domain.
type Domain uint8

// The domains. Probe and evaluation samples never enter a training dataset version.
const (
	Train Domain = iota
	Probe
	Evaluation
)

var domainNames = [...]string{"train", "probe", "evaluation"}

func (d Domain) String() string {
	if int(d) < len(domainNames) {
		return domainNames[d]
	}
	return "domain(" + strconv.Itoa(int(d)) + ")"
}

// ParseDomain is the inverse of String.
func ParseDomain(s string) (Domain, bool) {
	if d := slices.Index(domainNames[:], s); d >= 0 {
		return Domain(d), true
	}
	return 0, false
}

// MarshalText encodes the domain by name, e.g. "train".
func (d Domain) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText accepts the names that String returns.
func (d *Domain) UnmarshalText(text []byte) error {
	parsed, ok := ParseDomain(string(text))
	if !ok {
		return invalid.Errorf("domain", "%q is not a domain", text).WithRemedy("train, probe or evaluation")
	}
	*d = parsed
	return nil
}

// Name identifies one attempt at one sample within its campaign. It is known before the sample is generated,
// and determines the sample's scenario and seed.
type Name struct {
	Domain    Domain `json:"domain"`
	Round     int    `json:"round"`
	Component int    `json:"component"`
	Index     uint64 `json:"index"`
	Attempt   int    `json:"attempt"`
}

// Key formats the name as a WebDataset key, e.g. "r3-t2-i17-a0".
func (n Name) Key() string {
	return fmt.Sprintf("r%d-%c%d-i%d-a%d", n.Round, n.Domain.String()[0], n.Component, n.Index, n.Attempt)
}

// Unit is a batch of work for one worker: a contiguous range of open indices of one component, all with the
// same attempt number.
type Unit struct {
	Campaign  string `json:"campaign"`
	Domain    Domain `json:"domain"`
	Round     int    `json:"round"`
	Component int    `json:"component"`
	Attempt   int    `json:"attempt"`
	First     uint64 `json:"first"`
	Count     int    `json:"count"`
}

// MaxUnit is the largest number of samples in a unit, and in a pack.
const MaxUnit = 512

// ID identifies the unit within the cluster: campaign.round-component-attempt-first-count, where the
// component is prefixed with the initial of its domain (C16). It is safe as a path element.
func (u Unit) ID() string {
	var buf [128]byte
	return string(u.appendID(buf[:0]))
}

func (u Unit) appendID(b []byte) []byte {
	b = append(append(b, u.Campaign...), '.')
	b = append(strconv.AppendInt(b, int64(u.Round), 10), '-', u.Domain.String()[0])
	b = append(strconv.AppendInt(b, int64(u.Component), 10), '-')
	b = append(strconv.AppendInt(b, int64(u.Attempt), 10), '-')
	b = append(strconv.AppendUint(b, u.First, 10), '-')
	return strconv.AppendInt(b, int64(u.Count), 10)
}

// Name returns the name of the unit's i-th sample.
func (u Unit) Name(i int) Name {
	return Name{
		Domain:    u.Domain,
		Round:     u.Round,
		Component: u.Component,
		Index:     u.First + uint64(i),
		Attempt:   u.Attempt,
	}
}

// ParseUnit is the inverse of ID. It accepts only the canonical form that ID returns.
func ParseUnit(id string) (Unit, error) {
	fail := func() (Unit, error) {
		return Unit{}, invalid.Errorf("unit", "%q is not a unit", id).
			WithRemedy("campaign.round-component-attempt-first-count")
	}
	dot := strings.LastIndexByte(id, '.')
	if dot < 0 {
		return fail()
	}

	u := Unit{Campaign: id[:dot]}

	// The rest must have exactly five parts: round, the domain's initial and the component, attempt, first and count.
	var parts [5]string
	rest := id[dot+1:]
	for i := range parts {
		var more bool
		parts[i], rest, more = strings.Cut(rest, "-")
		if more != (i < len(parts)-1) {
			return fail()
		}
	}

	if parts[1] == "" {
		return fail()
	}

	u.Domain = Domain(strings.IndexByte("tpe", parts[1][0])) // Validate rejects the result for any other initial
	var err [5]error
	u.Round, err[0] = strconv.Atoi(parts[0])
	u.Component, err[1] = strconv.Atoi(parts[1][1:])
	u.Attempt, err[2] = strconv.Atoi(parts[2])
	u.First, err[3] = strconv.ParseUint(parts[3], 10, 64)
	u.Count, err[4] = strconv.Atoi(parts[4])

	// Formatting the unit again rejects other spellings, such as leading zeros.
	var buf [128]byte
	if errors.Join(err[:]...) != nil || u.Validate() != nil || string(u.appendID(buf[:0])) != id {
		return fail()
	}
	return u, nil
}

// Validate returns an error if the unit could not occur in a lease.
func (u Unit) Validate() error {
	switch {
	case !ValidName(u.Campaign):
		return invalid.NotAName("unit.campaign", u.Campaign)
	case int(u.Domain) >= len(domainNames):
		return invalid.Errorf("unit.domain", "%d is not a domain", u.Domain)
	case u.Round < 1 || u.Component < 0 || u.Attempt < 0 || u.Attempt > MaxAttempt:
		return invalid.Errorf("unit", "round %d, component %d, attempt %d are not a unit's",
			u.Round, u.Component, u.Attempt)
	case u.Count < 1 || u.Count > MaxUnit:
		return invalid.Errorf("unit.count", "%d samples; 1 to %d are allowed", u.Count, MaxUnit)
	case u.First > MaxQuota-uint64(u.Count):
		return invalid.Errorf("unit.first", "index %d is beyond any quota", u.First)
	}
	return nil
}

// Indices have 32 bits, because the low-discrepancy sequence and roaring bitmaps are both limited to 2^32.
const (
	MaxQuota   uint64 = 1 << 32
	MaxAttempt        = 1 << 16
)

// ValidName reports whether name is valid for a space, policy, campaign, model line or generator: a letter,
// then up to 62 letters, digits, '_', '.' or '-'. It avoids a regexp because it runs several times per unit.
func ValidName(name string) bool {
	if name == "" || len(name) > 63 {
		return false
	}

	for i := range len(name) {
		switch c := name[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z':
			// A letter may stand anywhere.
		case i > 0 && (isWordByte(c) || c == '.'):
			// The other characters may not come first.
		default:
			return false
		}
	}
	return true
}

// NameRemedy describes valid names, for the remedy of a validation error.
const NameRemedy = invalid.NameRule
