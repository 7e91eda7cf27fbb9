package placeholder

import (
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"hone/internal/lists"
)

// inHereDocument stands for the open quote in the body of a here-document, where the shell takes quotes for text.
const inHereDocument = "<<"

// hereDocument is the position of a here-document's body. The shell expands nothing in it if its delimiter is quoted.
type hereDocument struct {
	from, to uint
	isQuoted bool
}

// hereDocuments lists the here-documents of a script in order, without those inside another's body.
func hereDocuments(script string) (found []hereDocument) {
	if !strings.Contains(script, "<<") {
		return nil
	}

	syntax.Walk(parse(script), func(node syntax.Node) bool {
		redirect, ok := node.(*syntax.Redirect)
		if !ok || redirect.Hdoc == nil {
			return true
		}
		delimiter := script[redirect.Word.Pos().Offset():redirect.Word.End().Offset()]
		found = append(found, hereDocument{
			from:     redirect.Hdoc.Pos().Offset(),
			to:       redirect.Hdoc.End().Offset(),
			isQuoted: strings.ContainsAny(delimiter, `'"\`),
		})
		return false
	})
	lists.SortBy(found, func(d hereDocument) uint { return d.from })
	return found
}

// replaceInCommand is like [replace] for a whole command, which may have here-documents.
func replaceInCommand(line string, by func(name, quote string) string) string {
	var out strings.Builder
	quote := ""
	end := uint(0)
	for _, document := range hereDocuments(line) {
		var before string
		before, quote = replaceFrom(quote, line[end:document.from], by)
		out.WriteString(before)

		// A command substitution in the body has the shell's usual quotes.
		body := line[document.from:document.to]
		start := uint(0)
		for _, s := range substitutionsIn(body) {
			text, _ := replaceFrom(inHereDocument, body[start:s.from], by)
			out.WriteString(text + replace(body[s.from:s.to], by))
			start = s.to
		}
		text, _ := replaceFrom(inHereDocument, body[start:], by)
		out.WriteString(text)
		end = document.to
	}

	rest, _ := replaceFrom(quote, line[end:], by)
	return out.String() + rest
}

// substitutionsIn returns the positions of the command substitutions in a here-document's body.
func substitutionsIn(body string) (found []stage) {
	word, err := syntax.NewParser().Document(strings.NewReader(body))
	if err != nil || word == nil {
		return nil
	}
	for _, part := range word.Parts {
		if _, ok := part.(*syntax.CmdSubst); ok {
			found = append(found, stage{part.Pos().Offset(), part.End().Offset()})
		}
	}
	return found
}

// visitHereDocuments examines the placeholders in the here-documents of a script with markers.
func (a *analysis) visitHereDocuments(script string) {
	for _, document := range hereDocuments(script) {
		a.eachUse(script[document.from:document.to], func(u *use, at position) {
			u.isUnexpanded = document.isQuoted

			// The reader may take the body for code, in which this quote begins a string.
			isString := strings.HasSuffix(at.before, "'") && strings.HasPrefix(at.after, "'")
			if isString && u.staysText == nil {
				u.staysText = func(value string) bool { return !strings.ContainsAny(value, "'\\\n") }
			}
		})
	}
}
