package license

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/github/go-spdx/v2/spdxexp"

	"hone/internal/invalid"
)

// An expression is an SPDX licence expression: identifiers joined by AND and OR, as in "MIT OR Apache-2.0". An
// identifier may have a range, "+" or "-or-later", which admits later versions, and an exception, "WITH NAME".
// LicenseRef-NAME is a custom licence. A list is a user's allowed or forbidden licences; each entry is an identifier,
// or a pattern such as CC-BY-NC*.

// maxLength and maxTerms bound an expression. Matching expands it, which takes exponential time.
const (
	maxLength = 512
	maxTerms  = 12
)

const remedy = "an SPDX expression such as CC0-1.0 or MIT OR Apache-2.0, or LicenseRef-NAME for terms of your own"

// Normalise returns an expression in the spelling of the SPDX list, or an error if it is not valid. It also accepts the
// usual title or address of a single licence.
func Normalise(expression string) (string, error) {
	if strings.TrimSpace(expression) == "" {
		return "", invalid.Errorf("license", "it has no licence").
			WithRemedy("give --license, or a column license: %s", remedy)
	}

	// Terms and operators alternate, so n terms are 2n-1 words.
	if len(expression) <= maxLength && len(strings.Fields(expression)) < 2*maxTerms {
		valid, _ := spdxexp.ValidateAndNormalizeLicensesWithOptions([]string{expression},
			spdxexp.ValidateLicensesOptions{})
		if len(valid) == 1 {
			return valid[0], nil
		}
		if id := identify(expression); id != "" { // a title or an address
			return id, nil
		}
	}
	return "", invalid.Errorf("license", "%.80q is not a licence", expression).WithRemedy("%s", remedy)
}

// CheckList returns an error for an entry that cannot match any licence, which would otherwise silently forbid nothing.
func CheckList(field string, list []string) error {
	for _, entry := range list {
		_, err := path.Match(entry, "") // fails if the pattern is malformed
		if err != nil || !canMatch(entry) || strings.ContainsAny(entry, " ()") {
			return invalid.Errorf(field, "%.80q is not an SPDX identifier", entry).
				WithRemedy("for example %s", cmp.Or(identify(entry), "CC-BY-NC-4.0, or CC-BY-NC* for all its variants"))
		}
	}

	return nil
}

// canMatch reports whether an entry of a list is an SPDX identifier, or a pattern that may match one.
func canMatch(entry string) bool {
	lower := strings.ToLower(entry)
	prefix, _, isPattern := strings.Cut(lower, "*")
	switch {
	case !isPattern:
		// Normalise also accepts titles, so it must return the same identifier, or an equivalent spelling.
		id, _ := Normalise(entry)
		return id != "" && (strings.EqualFold(id, entry) || parseLicence(id) == parseLicence(entry))
	case prefix == "":
		// Identifiers abbreviate the words of titles, so *NonCommercial* would match nothing.
		hasTitleWord := abbreviations.Replace(lower) != lower
		return !hasTitleWord
	}

	isCustom := strings.Contains(prefix, "ref-") // as in LicenseRef-acme*
	known := append(identifiers(), "LicenseRef", "DocumentRef")
	return isCustom || slices.ContainsFunc(known, func(id string) bool { return globMatches(prefix+"*", id) })
}

// Allowed reports whether a valid expression can be satisfied with licences of the list.
func Allowed(expression string, list []string) bool {
	return satisfied(expression, func(id string) bool {
		return slices.ContainsFunc(list, func(entry string) bool { return matchesAnySpelling(entry, id) })
	})
}

// Forbidden reports whether a valid expression needs a licence of the list: whether it cannot be satisfied with the
// other licences alone. It matches more broadly than Allowed:
//
//	entry             licence           Allowed  Forbidden
//	CC-BY-NC*         CC-BY-NC-4.0      yes      yes
//	CC-BY-3.0         CC-BY-3.0-DE      no       yes (a variant)
//	GPL-2.0-or-later  GPL-3.0-only      no       yes (a later version)
//	GPL*              LicenseRef-GPL    no       yes (users write that if they do not know the version)
func Forbidden(expression string, list []string) bool {
	isUsable := func(id string) bool {
		return !slices.ContainsFunc(list, func(entry string) bool {
			return matchesAnySpelling(entry, id) || matchesAnySpelling(entry, strings.TrimPrefix(id, "LicenseRef-")) ||
				parseLicence(entry).includesVersionAndVariant(parseLicence(id))
		})
	}
	return len(list) > 0 && !satisfied(expression, isUsable)
}

// term matches an operator, or a licence with its exception.
var term = regexp.MustCompile(`([^\s()]+)( WITH [^\s()]+)?`)

// satisfied reports whether a normalised expression holds if exactly the usable licences count as true. It ignores
// exceptions. The SPDX library evaluates AND and OR, but each licence is first replaced by MIT for true or
// ISC for false, because the library would let a usable GPL-2.0-or-later stand for an unusable GPL-3.0-only.
func satisfied(expression string, usable func(id string) bool) bool {
	substituted := term.ReplaceAllStringFunc(expression, func(word string) string {
		id, _, _ := strings.Cut(word, " ")
		switch {
		case id == "AND", id == "OR":
			return word
		case usable(id):
			return "MIT"
		}
		return "ISC"
	})

	ok, _ := spdxexp.Satisfies(substituted, []string{"MIT"})
	return ok
}

// globMatches reports whether an identifier matches a glob pattern, ignoring case.
func globMatches(pattern, id string) bool {
	ok, _ := path.Match(strings.ToLower(pattern), strings.ToLower(id))
	return ok
}

// matchesAnySpelling reports whether an entry matches a licence as it is written, without its range, or under
// its other name.
func matchesAnySpelling(entry, id string) bool {
	l := parseLicence(id)
	spellings := []string{id, l.name}
	hasOnlyForm, _ := spdxexp.ActiveLicense(l.name + "-only") // as GPL-2.0 is also listed as GPL-2.0-only
	if l.later {
		spellings = append(spellings, l.name+"+", l.name+"-or-later")
	} else if hasOnlyForm {
		spellings = append(spellings, l.name+"-only")
	}
	return slices.ContainsFunc(spellings, func(s string) bool { return globMatches(entry, s) })
}

// licence is an identifier in lower case. The name cc-by-3.0-de has the family cc-by, the version 3.0 and the variant
// -de.
type licence struct {
	name, family, version, variant string
	// later is set if later versions may be used instead.
	later bool
}

// renamed has the current names of the deprecated identifiers that do not follow from a rule.
var renamed = map[string]string{
	"bsd-2-clause-freebsd": "bsd-2-clause-views",
	"bsd-2-clause-netbsd":  "bsd-2-clause",
	"bzip2-1.0.5":          "bzip2-1.0.6",
	"ecos-2.0":             "gpl-2.0+",
	"nunit":                "zlib-acknowledgement",
	"standardml-nj":        "smlnj",
	"wxwindows":            "lgpl-2.0+",
}

// identifierParts matches any identifier. It captures the name, family, version, variant and range. For example,
// gpl-2.0-or-later has the name gpl-2.0, the family gpl, the version 2.0, no variant, and the range -or-later.
var identifierParts = regexp.MustCompile(`(?s)^(` + // 1: the name, which consists of
	`(.*?)` + // 2: the family, as short as the rest allows,
	`(?:-(\d+\.[\d.]+[a-z]?)` + // 3: perhaps a version,
	`(-.*?)??)?)` + // 4: and after that a variant, only if the suffixes below cannot match it
	`(?:-with-\w+-exception)?(?:-only)?` + // ignored
	`(-or-later\+?|\+)?$`) // 5: the range

// parseLicence splits an identifier into its parts, after replacing a deprecated name.
func parseLicence(id string) licence {
	id = strings.ToLower(id)
	m := identifierParts.FindStringSubmatch(cmp.Or(renamed[id], id))
	return licence{
		name:    m[1],
		family:  m[2],
		version: m[3],
		variant: m[4],
		later:   m[5] != "",
	}
}

// includesVersionAndVariant reports whether forbidding l forbids other. SPDX's versions within a family sort as text.
func (l licence) includesVersionAndVariant(other licence) bool {
	coversVariant := l.variant == "" || l.variant == other.variant
	coversVersion := l.version == other.version || (l.later && l.version < other.version)
	return l.family == other.family && coversVariant && coversVersion
}
