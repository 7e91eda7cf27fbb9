package license

import (
	"cmp"
	"regexp"
	"strings"
	"sync"

	"github.com/github/go-spdx/v2/spdxexp/spdxlicenses"
)

// This file recognises a licence by its title or web address. Both the input and every SPDX identifier are reduced to
// a key, and the keys are compared: "Creative Commons Attribution 4.0 International" and CC-BY-4.0 both become ccby4.0.

var (
	// filler matches the parts of a licence's title or address that do not tell it from another.
	filler = regexp.MustCompile(
		`^https?://(www\.)?|\.org\b|/(deed|legalcode)(\.[a-z_-]+)?$|\.(html|txt|php)$|\b(the|licen[cs]es?|version|international|unported|generic|universal)\b|[\s,/_-]`)
	// abbreviations shortens the words of Creative Commons titles and addresses.
	abbreviations = strings.NewReplacer(
		"creativecommons", "cc",
		"attribution", "by",
		"noncommercial", "nc",
		"sharealike", "sa",
		"noderivatives", "nd",
		"noderivs", "nd",
		"publicdomainzero", "0",
		"opensource", "",
		"apacheapache", "apache", // from apache.org/licenses/apache-2.0 and the like
		"gplv", "gpl",
		"apachev", "apache",
	)
)

// simplify reduces the spellings of one licence to the same text.
func simplify(name string) string {
	return abbreviations.Replace(filler.ReplaceAllString(strings.ToLower(strings.TrimSpace(name)), ""))
}

func identifiers() []string {
	return append(spdxlicenses.GetLicenses(), spdxlicenses.GetDeprecated()...)
}

// bySpelling maps the simplified form of each SPDX identifier to the identifier.
var bySpelling = sync.OnceValue(func() map[string]string {
	ids := map[string]string{"cc0": "CC0-1.0"}
	for _, id := range identifiers() {
		ids[simplify(id)] = id
	}
	return ids
})

// identify returns the identifier of a licence that is written as in "CC BY 4.0", or "". It guesses no version.
func identify(name string) string {
	return cmp.Or(bySpelling()[simplify(name)], bySpelling()[simplify(name)+".0"])
}
