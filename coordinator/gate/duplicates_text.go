package gate

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"hone/dataset/media/quality/fingerprint"
	"hone/internal/lists"
	"hone/loop"
)

// This file chooses what the gate duplicates compares in samples that contain text. A member is a file of a sample. A
// dialogue is a JSON member with prompts or messages, and a conversation is a dialogue whose messages have roles.
//
// Prose goes into the similarity hash, which tolerates small edits. In JSON, values such as numbers also go into the
// exact bytes, which near duplicates must share: the question "what is 2 + 3?" does not duplicate "what is 2 + 4?".

var (
	// dialogueKey matches a key of OpenAI's messages, of ShareGPT's, of Alpaca's records, or of a question or text.
	dialogueKey = regexp.MustCompile(`"(role|from|instruction|question|prompt|input|query|text)"\s*:\s*"`)
	// literal matches a value such as a number, date or URL, in which one character changes the meaning: printable
	// ASCII without spaces, with at least one digit or slash.
	literal = regexp.MustCompile(`^[!-~]*[0-9/][!-~]*$`)
	// symbol matches what a hash of words would miss in a question: a number, an operator or an emoji.
	symbol = regexp.MustCompile(`\d+|\p{So}|\p{Sm}|\s[-*/%^&!]+\s`)
	// byteOrderMark begins the files of some Windows programs.
	byteOrderMark = []byte("\ufeff")
)

// maxTag is the size below which a text file beside JSON is taken for a tag, such as a topic.
const maxTag = 20

// isUTF8 reports whether a member is text: valid UTF-8 without NUL bytes.
func isUTF8(m loop.Member) bool { return utf8.Valid(m.Bytes) && bytes.IndexByte(m.Bytes, 0) < 0 }

func isDialogue(m loop.Member) bool { return suffix(m) == ".json" && dialogueKey.Match(m.Bytes) }

// hasRoles reports whether a member is a conversation. Other dialogues may only tell how a sample was made.
func hasRoles(m loop.Member) bool { return isDialogue(m) && bytes.Contains(m.Bytes, []byte(`"role"`)) }

// defaultMembers returns the members that form the model's input, or nil. It starts from [loop.InputMembers], which
// returns one kind of file. Distinct samples may share those files, as two questions share an image, so it adds:
//
//   - conversations;
//   - other dialogues and .txt files, if the input is only text;
//   - JSON records other than labels, if the input is only short tags.
func defaultMembers(all []loop.Member) (members []loop.Member) {
	inputs := loop.InputMembers(all)
	onlyText := !slices.ContainsFunc(inputs, func(m loop.Member) bool { return !isUTF8(m) })
	hasLongInput := slices.ContainsFunc(inputs, func(m loop.Member) bool { return len(m.Bytes) >= maxTag })
	onlyTags := onlyText && !hasLongInput && !slices.ContainsFunc(all, isDialogue)

	for _, m := range all {
		// By default a member is compared if it is among the inputs. Ext is its name within the sample.
		compared := slices.ContainsFunc(inputs, func(input loop.Member) bool { return input.Ext == m.Ext })
		switch {
		case isDialogue(m):
			compared = onlyText || hasRoles(m)
		case onlyText && suffix(m) == ".txt":
			canBeInput := loop.InputMembers([]loop.Member{m}) != nil
			isTagOfConversation := len(m.Bytes) < maxTag && slices.ContainsFunc(all, hasRoles)
			compared = canBeInput && !isTagOfConversation
		case onlyTags && inputs != nil && suffix(m) == ".json":
			compared = !strings.HasPrefix(m.Ext, "label")
		}

		if compared {
			members = append(members, m)
		}
	}

	return members
}

// isText reports whether a member is hashed as text. Records that differ in one field are distinct, so by default only
// prose and dialogues are. Other UTF-8 files are text only if the user has named the members to compare (g.members).
func (g *fingerprinter) isText(m loop.Member) bool {
	isProse := suffix(m) == ".txt" || suffix(m) == ".md"
	return (g.members != nil || isProse || isDialogue(m)) && isUTF8(m)
}

// appendText appends a member's prose to parts, and the values in which near duplicates must agree to exact. A file is
// one part. Of JSON only the values count, because all samples have the same keys. Each line of a string is a part,
// because prompts are filled-in templates; but an assistant's answer is one part, so that scattered edits stay near.
func appendText(parts []fingerprint.Part, exact []byte, m loop.Member) ([]fingerprint.Part, []byte) {
	var document any
	m.Bytes = bytes.TrimPrefix(m.Bytes, byteOrderMark)
	decoder := json.NewDecoder(bytes.NewReader(m.Bytes))
	decoder.UseNumber()
	if suffix(m) != ".json" || !json.Valid(m.Bytes) || decoder.Decode(&document) != nil {
		return append(parts, fingerprint.Part{Text: string(m.Bytes)}), exact
	}

	// walk visits the values in a fixed order. inAnswer is true within an assistant's message, and inArguments within
	// the arguments of a tool call.
	var walk func(value any, inAnswer, inArguments bool)
	walk = func(value any, inAnswer, inArguments bool) {
		switch value := value.(type) {
		case nil:
		case map[string]any:
			isAnswer := inAnswer || value["role"] == "assistant" || value["from"] == "gpt"
			for _, key := range lists.SortedKeys(value) {
				// Skip the keys that APIs set anew for each call. Among a tool's arguments, however, an ID is data.
				if inArguments || !slices.Contains([]string{"id", "tool_call_id", "created", "created_at"}, key) {
					walk(value[key], isAnswer, inArguments || key == "arguments" || key == "input")
				}
			}
		case []any:
			for _, item := range value {
				walk(item, inAnswer, inArguments)
			}
		default: // a string, number or boolean
			text := fmt.Sprint(value)
			switch {
			case literal.MatchString(text):
				exact = fmt.Appendln(exact, text)
			case inAnswer:
				parts = append(parts, fingerprint.Part{Text: text, Answer: true})
			default:
				for line := range strings.Lines(text) {
					parts = append(parts, fingerprint.Part{Text: line})
				}
				for _, found := range symbol.FindAllString(norm.NFKC.String(text), -1) {
					exact = fmt.Appendln(exact, strings.TrimSpace(found))
				}
			}
		}
	}

	walk(document, false, false)
	return parts, exact
}
