package webhook

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"
	"time"

	"hone/api"
	"hone/coordinator/state"
	"hone/internal/humanize"
	"hone/internal/lists"
)

// message is the content of one request.
type message struct {
	id, kind string
	lines    []string
	items    []api.Attention
}

const (
	// maxItems bounds the items of a message; the others follow in the next.
	maxItems = 500
	// maxText bounds the bytes of a message's text, below Discord's limit of 2,000 characters, and maxSummary those of
	// an item's summary. Items that do not fit are counted.
	maxText    = 1700
	maxSummary = 800
)

// announcement returns the message about the first maxItems unannounced items. Its ID depends only on the replicated
// state and the items, so a retry has the same ID, on any node.
func announcement(hook *state.Webhook, unannounced []api.Attention) *message {
	m := &message{kind: "hone.attention", items: lists.Head(unannounced, maxItems)}
	identity := fmt.Appendln(nil, hook.Name, hook.Serial, hook.At)
	size := 0
	for _, item := range m.items {
		identity = fmt.Appendln(identity, item.ID)
		line := humanize.Truncate(item.Summary, maxSummary, "…") + " → " + item.Command
		size += len(defuseMarkup.Replace(line)) + 1 // as body will send it, with a newline
		if size <= maxText {
			m.lines = append(m.lines, line)
		}
	}

	if omitted := len(m.items) - len(m.lines); omitted > 0 {
		m.lines = append(m.lines, fmt.Sprintf("And %d more → hone status", omitted))
	}
	sum := sha256.Sum256(identity)
	m.id = "msg_" + hex.EncodeToString(sum[:16])
	return m
}

// defuseMarkup keeps users' text from becoming a mention or a labelled link in a chat tool, with zero-width spaces.
var defuseMarkup = strings.NewReplacer("@", "@\u200b", "<", "<\u200b", "](", "]\u200b(")

// slackEscapes are the control characters of Slack's text.
var slackEscapes = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

type object = map[string]any

// body returns the message in a format, ready to be encoded as JSON.
func (m *message) body(format string, now time.Time) object {
	text := defuseMarkup.Replace(strings.Join(m.lines, "\n"))
	switch format {
	case api.WebhookSlack:
		return object{"text": slackEscapes.Replace(text)}
	case api.WebhookGoogleChat:
		return object{"text": text}
	case api.WebhookDiscord:
		return object{"content": text, "allowed_mentions": object{"parse": []string{}}}
	case api.WebhookTeams:
		var blocks []object
		for line := range strings.SplitSeq(text, "\n") {
			blocks = append(blocks, object{"type": "TextBlock", "text": line, "wrap": true})
		}
		return object{
			"type": "message",
			"attachments": []object{{
				"contentType": "application/vnd.microsoft.card.adaptive",
				"content":     object{"type": "AdaptiveCard", "version": "1.2", "body": blocks},
			}},
		}
	}

	return object{
		"type":      m.kind,
		"timestamp": now.UTC().Format(time.RFC3339),
		"text":      text,
		"data":      api.AttentionList{Items: append([]api.Attention{}, m.items...)}, // [] rather than null
	}
}
