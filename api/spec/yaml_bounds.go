package spec

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/scanner"
	"github.com/goccy/go-yaml/token"

	"hone/internal/lists"
)

// The YAML library takes quadratic time or memory on some inputs, and cannot be interrupted. This file rejects such
// documents before the library reaches them. Each check estimates one of the library's costs from above, in a linear
// pass: excessiveRescan and tokenize protect its scanner, and checkTokens its parser. The estimates need not be exact,
// because real documents are far below the limits.
//
// A flow collection is written in brackets, as in JSON. A block collection is written by indentation.

// tokenize returns the tokens of a document, up to the first invalid one. The scanner cannot be
// stopped, and 4 MiB may have four million tokens. So it is given growing prefixes, each with
// at most maxTokens/2 more punctuation characters than the last, until one has too many tokens.
// All but very large documents are scanned once.
func tokenize(doc string) (token.Tokens, error) {
	if at, cause := excessiveRescan(doc); at >= 0 {
		return nil, errorAt(position([]byte(doc), at), "remove them", "there are too many %s", cause)
	}

	end := 0 // the length of the prefix
	for {
		for punctuation := 0; end < len(doc) && punctuation < maxTokens/2; end++ {
			if startsToken[doc[end]] {
				punctuation++
			}
		}

		var s scanner.Scanner
		s.Init(doc[:end])

		// An error comes with an invalid token, which checkTokens reports. In a prefix it may be caused by the cut.
		tokens, err := s.Scan()
		if len(tokens) > maxTokens {
			return nil, errorAt(tokenPosition(tokens[maxTokens]),
				"write it as JSON, or bin the factors with most levels",
				"the document has more than %d tokens", maxTokens)
		}

		if end < len(doc) {
			continue
		}
		_, invalid := errors.AsType[*scanner.InvalidTokenError](err)
		if err != nil && !invalid && !errors.Is(err, io.EOF) {
			return nil, errorAt(documentStart, "", "this is not YAML: %v", err)
		}

		// Add links each token to its neighbours.
		var linked token.Tokens
		linked.Add(tokens...)
		return linked, nil
	}
}

// startsToken has the characters at which the scanner may begin or end a token.
var startsToken = func() (starts [256]bool) {
	for _, c := range []byte("{}[],:-?|>!&*#'\"%<.@`\r\n") {
		starts[c] = true
	}
	return starts
}()

// maxRescan bounds how many characters the scanner may read again. It reads a block scalar again
// for each empty line at its end, a run of "<" for each of them, and a quoted line for each tab.
const maxRescan = 64 << 20

// excessiveRescan returns the offset in doc at which maxRescan may be exceeded, and why; or -1.
func excessiveRescan(doc string) (at int, cause string) {
	// Each character of a run of line breaks or of "<" may cost a scan of the whole document. Each tab makes the
	// scanner read the rest of its line again.
	var lineBreakRun, lessThanRun, tabsInLine, rescannedForTabs int64
	for i := range len(doc) {
		switch doc[i] {
		case '\n', '\r':
			lineBreakRun++
			lessThanRun = 0
			tabsInLine = 0
		case '<':
			lineBreakRun = 0
			lessThanRun++
		case '\t':
			lessThanRun = 0
			tabsInLine++
		case ' ':
			lessThanRun = 0
		default:
			lineBreakRun = 0
			lessThanRun = 0
		}

		rescannedForTabs += tabsInLine
		switch {
		case lineBreakRun*int64(len(doc)) > maxRescan:
			return i, "empty lines in a row"
		case lessThanRun*int64(len(doc)) > maxRescan:
			return i, `"<" in a row`
		case rescannedForTabs > maxRescan:
			return i, "tabs in long lines"
		}
	}

	return -1, ""
}

// maxPathBytes bounds the bytes of the paths that the parser builds: each node gets a copy of all
// keys above it.
const maxPathBytes = 16 << 20

// checkTokens protects the parser: it bounds the nesting depth, the keys per block mapping and the total length of key
// paths, and rejects unsupported constructs.
func checkTokens(tokens token.Tokens) error {
	var blocks openBlocks

	// longest is the length of the longest key so far at each depth.
	var longest [maxDepth + 1]int

	// flowDepth counts the open brackets, and dashes the list entries inside them. line and previousLen are the line
	// and the length of the last token.
	var flowDepth, dashes, line, previousLen, pathBytes int
	for _, t := range tokens {
		if err := checkSupported(t); err != nil {
			return err
		}

		// Track the brackets.
		switch t.Type {
		case token.CommentType:
			continue
		case token.SequenceStartType, token.MappingStartType:
			flowDepth++
		case token.SequenceEndType, token.MappingEndType:
			flowDepth = max(flowDepth-1, 0)
			if flowDepth == 0 {
				dashes = 0
			}
		case token.SequenceEntryType:
			if flowDepth > 0 { // YAML forbids it, but the parser nests a list there
				dashes++
			}
		default:
		}

		// A token that starts a line, or a dash anywhere (as in "- - a"), begins an entry of a block. Count its keys.
		startsLine := t.Position.Line != line
		if flowDepth == 0 && (startsLine || t.Type == token.SequenceEntryType) {
			innermost := blocks.enter(t.Position.Column)
			if t.Type != token.SequenceEntryType {
				innermost.keys++
			}
			if innermost.keys > maxKeys {
				return errorAt(tokenPosition(t), "", "a mapping has more than %d keys", maxKeys)
			}
		}

		line = t.Position.Line
		if len(blocks)+flowDepth+dashes > maxDepth {
			return errorAt(tokenPosition(t), "", "lists and mappings nest more than %d deep", maxDepth)
		}

		// Estimate this token's path from above, by the longest key at each depth down to its own.
		depth := len(blocks) + flowDepth
		if t.Type == token.MappingValueType { // a colon, so the last token was a key
			longest[depth] = max(longest[depth], previousLen)
		}

		previousLen = len(t.Value)
		pathBytes += lists.Sum(longest[:depth+1])
		if pathBytes > maxPathBytes {
			return errorAt(tokenPosition(t), "write it as JSON, or shorten the keys",
				"the keys are too long for so many values")
		}
	}

	if int64(emptyValues(tokens))*int64(len(tokens)) > maxTokenMoves {
		return errorAt(documentStart, "leave them out, or write null", "the document has too many empty values")
	}
	return nil
}

// checkSupported rejects a token that is invalid, or outside the supported subset of YAML.
func checkSupported(t *token.Token) error {
	switch t.Type {
	case token.AnchorType, token.AliasType, token.MergeKeyType:
		return errorAt(tokenPosition(t), "write the value out in full",
			"anchors, aliases and merge keys are not supported")
	case token.TagType:
		return errorAt(tokenPosition(t), "remove it", "tags are not supported")
	case token.DirectiveType:
		return errorAt(tokenPosition(t), "remove it", "directives are not supported")
	case token.MappingKeyType:
		return errorAt(tokenPosition(t), "write key: value", "keys after ? are not supported")
	case token.InvalidType:
		if strings.Contains(t.Error, "'\t'") {
			return errorAt(tokenPosition(t), "put spaces there", "a tab; YAML is indented by spaces")
		}
		return errorAt(tokenPosition(t), "", "this is not YAML: %s", t.Error)
	default:
		return nil
	}
}

// openBlock is a block collection that has not ended yet, with the number of its keys so far.
type openBlock struct{ column, keys int }

// openBlocks is the stack of blocks around a token, the outermost first.
type openBlocks []openBlock

// enter closes the blocks to the right of a column, and returns the block at that column, which it opens if needed.
func (b *openBlocks) enter(column int) *openBlock {
	open := slices.DeleteFunc(*b, func(block openBlock) bool { return block.column > column })
	if len(open) == 0 || open[len(open)-1].column < column {
		open = append(open, openBlock{column: column})
	}
	*b = open
	return &open[len(open)-1]
}

// maxTokenMoves bounds the empty values times the tokens: the parser inserts a token for each, and
// moves all that follow.
const maxTokenMoves = 1 << 31

// emptyValues counts the keys and list entries that have no value. In the library's names of tokens, SequenceEntry is a
// dash, MappingValue a colon, and CollectEntry a comma; the Start and End types are brackets.
func emptyValues(tokens token.Tokens) (n int) {
	var brackets []token.Type // the brackets around the token
	beforeLast := &token.Token{Position: &token.Position{}}
	last := &token.Token{Position: &token.Position{}}
	for _, t := range tokens {
		if t.Type == token.CommentType {
			continue
		}

		// The value after a dash or colon (last) is empty if t ends it, or if t is on a later line and not indented
		// under it. In a flow mapping, a key without a colon has an empty value too.
		endsValue := t.Type == token.CollectEntryType || t.Type == token.MappingEndType ||
			t.Type == token.SequenceEndType
		onLaterLine := t.Position.Line > last.Position.Line
		column := t.Position.Column
		var empty bool
		switch last.Type {
		case token.SequenceEntryType:
			empty = endsValue || (onLaterLine && column <= last.Position.Column)
		case token.MappingValueType: // a list may start in the same column as its key
			keyColumn := beforeLast.Position.Column
			underKey := column > keyColumn || (column == keyColumn && t.Type == token.SequenceEntryType)
			empty = endsValue || (onLaterLine && !underKey)
		default: // {a, b}
			inFlowMapping := len(brackets) > 0 && brackets[len(brackets)-1] == token.MappingStartType
			startsEntry := beforeLast.Type == token.CollectEntryType || beforeLast.Type == token.MappingStartType
			lastIsKey := inFlowMapping && startsEntry && last.Indicator != token.FlowCollectionIndicator
			empty = endsValue && lastIsKey
		}

		if empty {
			n++
		}

		switch {
		case t.Type == token.MappingStartType || t.Type == token.SequenceStartType:
			brackets = append(brackets, t.Type)
		case endsValue && t.Type != token.CollectEntryType && len(brackets) > 0: // a closing bracket
			brackets = brackets[:len(brackets)-1]
		}
		beforeLast = last
		last = t
	}

	return n
}
