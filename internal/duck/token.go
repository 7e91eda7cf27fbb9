package duck

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// sqlKeyword matches the reserved words of DuckDB that are plausible names of columns.
var sqlKeyword = regexp.MustCompile(
	`(?i)^(all|analy[sz]e|and|anti|any|array|as|asc|asof|at|between|binary|both|by|case|cast|check|collate|column|constraint|create|cross|default|desc|describe|` +
		`distinct|do|else|end|except|false|fetch|for|foreign|freeze|from|full|glob|group|having|ilike|in|inner|intersect|into|is|join|lambda|lateral|leading|left|like|limit|natural|not|null|offset|on|only|or|` +
		`order|outer|overlaps|pivot|placing|positional|primary|qualify|references|returning|right|select|semi|show|similar|some|summarize|symmetric|table|then|to|trailing|true|union|unique|unpack|unpivot|` +
		`using|variadic|verbose|when|where|window|with)$`)

// plainWord matches a name that needs no quotes, unless it is an SQL keyword.
var plainWord = regexp.MustCompile(`^[\pL_][\pL\pN_]*$`)

// IsBareName reports whether name is an identifier that needs no quotes.
func IsBareName(name string) bool {
	return plainWord.MatchString(name) && !sqlKeyword.MatchString(name)
}

// Token returns the length of the first token of the SQL text s, which must not be empty: white space or a comment
// (both blank), a quoted string, a word, or one other character. A string with a doubled quote counts as two tokens.
func Token(s string) (n int, blank bool) {
	// endOf returns the position after the next occurrence of end. An unterminated token runs to the end of s.
	endOf := func(start int, end string) int {
		if i := strings.Index(s[start:], end); i >= 0 {
			return start + i + len(end)
		}
		return len(s)
	}

	switch c := s[0]; {
	case strings.ContainsRune(" \t\r\n\f\v", rune(c)):
		return 1, true
	case unicodeSpaceLen(s) > 0:
		return unicodeSpaceLen(s), true
	case strings.HasPrefix(s, "--"):
		if i := strings.IndexAny(s, "\r\n"); i >= 0 {
			return i, true
		}
		return len(s), true
	case strings.HasPrefix(s, "/*"):
		return blockCommentLen(s), true
	case c == '\'', IsNameQuote(c):
		return endOf(1, string(c)), false
	case (c == 'e' || c == 'E') && strings.HasPrefix(s[1:], "'"):
		return escapeStringLen(s), false
	case c == '$':
		if tag, ok := dollarTag(s); ok {
			return endOf(len(tag), tag), false
		}
		return 1, false
	case isWord(c):
		for n < len(s) && (isWord(s[n]) || s[n] == '$') && unicodeSpaceLen(s[n:]) == 0 {
			n++
		}
		return n, false
	default:
		return 1, false
	}
}

// IsNameQuote reports whether c opens a quoted identifier.
func IsNameQuote(c byte) bool { return c == '"' || c == '`' }

// unicodeSpaceLen returns the length of the first character of s if it is one of the non-ASCII spaces that DuckDB
// skips, and 0 otherwise.
func unicodeSpaceLen(s string) int {
	r, n := utf8.DecodeRuneInString(s)
	if (r >= '\u2000' && r <= '\u200b') || strings.ContainsRune("\u00a0\u202f\u205f\u2060\u3000\ufeff", r) {
		return n
	}
	return 0
}

// isWord reports whether a byte can be part of a bare word. Every byte of a non-ASCII character can.
func isWord(c byte) bool {
	return c == '_' || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c >= 0x80
}

// blockCommentLen returns the length of a block comment, which may be nested.
func blockCommentLen(s string) int {
	depth := 0
	for i := 0; i < len(s); {
		switch {
		case strings.HasPrefix(s[i:], "/*"):
			depth++
			i += 2
		case strings.HasPrefix(s[i:], "*/"):
			depth--
			i += 2
			if depth == 0 {
				return i
			}
		default:
			i++
		}
	}

	return len(s)
}

// escapeStringLen returns the length of an E'...' string, in which a backslash escapes the next character.
func escapeStringLen(s string) int {
	for i := 2; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case '\'':
			return i + 1
		}
	}
	return len(s)
}

// dollarTag returns the opening $tag$ of a dollar-quoted string.
func dollarTag(s string) (string, bool) {
	for i := 1; i < len(s); i++ {
		if s[i] == '$' {
			return s[:i+1], true
		}

		// A tag cannot begin with a digit: $1 is a parameter.
		if !isWord(s[i]) || (i == 1 && s[i] >= '0' && s[i] <= '9') {
			return "", false
		}
	}
	return "", false
}
