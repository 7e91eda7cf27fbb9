package license

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/github/go-spdx/v2/spdxexp"

	"hone/loop"
)

// maxLength and maxTerms bound an expression. Matching expands it, which takes exponential time.
const (
	maxLength = 512
	maxTerms  = 12
)

const remedy = "an SPDX expression such as CC0-1.0 or MIT OR Apache-2.0, or LicenseRef-NAME for terms of your own"

// Normalise returns an expression in the spelling of the SPDX list, or an error if it is not valid.
func Normalise(expression string) (string, error) {
	if strings.TrimSpace(expression) == "" {
		return "", &loop.Error{Field: "license", Problem: "it has no licence", Remedy: "give --license, or a column license: " + remedy}
	}
	if len(expression) <= maxLength && len(strings.Fields(expression)) < 2*maxTerms {
		if valid, _ := spdxexp.ValidateAndNormalizeLicensesWithOptions([]string{expression}, spdxexp.ValidateLicensesOptions{}); len(valid) == 1 {
			return valid[0], nil
		}
	}
	return "", &loop.Error{Field: "license", Problem: fmt.Sprintf("%.80q is not a licence", expression), Remedy: remedy}
}

// CheckList returns an error for an entry that cannot match any licence, which would otherwise silently forbid nothing.
func CheckList(field string, list []string) error {
	for _, entry := range list {
		_, err := path.Match(entry, "")
		if err == nil && !strings.Contains(entry, "*") {
			_, err = Normalise(entry)
		}
		if err != nil || strings.ContainsAny(entry, " ()") {
			return &loop.Error{Field: field, Problem: fmt.Sprintf("%.80q is not an SPDX identifier", entry), Remedy: "for example CC-BY-NC-4.0, or CC-BY-NC* for all its variants"}
		}
	}
	return nil
}

// Allowed reports whether a valid expression can be satisfied with licences of the list.
func Allowed(expression string, list []string) bool {
	return satisfied(expression, func(id string) bool { return listed(id, list) })
}

// Forbidden reports whether a valid expression needs a licence of the list.
func Forbidden(expression string, list []string) bool {
	return len(list) > 0 && !satisfied(expression, func(id string) bool { return !listed(id, list) })
}

func satisfied(expression string, usable func(id string) bool) bool {
	all, err := spdxexp.ExtractLicenses(expression)
	ids := slices.DeleteFunc(slices.Clone(all), func(id string) bool { return !usable(id) })
	if err != nil || len(ids) == 0 || len(ids) == len(all) {
		return len(ids) > 0
	}
	ok, _ := spdxexp.Satisfies(expression, ids) // the expression is valid
	return ok
}

// listed ignores a licence's exception, and whether later versions may be used.
func listed(id string, list []string) bool {
	id, _, _ = strings.Cut(strings.ToLower(id), " with ")
	id = strings.TrimSuffix(id, "+")
	base := strings.TrimSuffix(strings.TrimSuffix(id, "-only"), "-or-later")
	return slices.ContainsFunc(list, func(entry string) bool {
		entry = strings.ToLower(entry)
		ok, _ := path.Match(entry, id)
		return ok || entry == base
	})
}
