package report

import (
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/media/chat"
	"hone/internal/lists"
	"hone/loop"
)

// maxTurns bounds the messages shown of a conversation.
const maxTurns = 64

// turnsOf returns a member's conversation, clipped to maxBytes, or nil if the member is not a conversation. Each
// message gets an equal share of the bytes that the shorter ones leave, so that a long prompt does not hide the answer.
func turnsOf(m loop.Member, maxBytes int) (turns []api.PreviewTurn, clipped bool) {
	if !strings.HasSuffix(m.Ext, "json") {
		return nil, false
	}
	messages := chat.Parse(m.Bytes)
	for _, message := range lists.Head(messages, maxTurns) {
		role, _ := clipText(message.Role, 32)
		turns = append(turns, api.PreviewTurn{Role: role, Text: message.Text})
	}
	return turns, clipTurns(turns, maxBytes) || len(messages) > maxTurns
}

// clipTurns shortens the longest texts until all fit into maxBytes, and reports whether it had to.
func clipTurns(turns []api.PreviewTurn, maxBytes int) (clipped bool) {
	shortestFirst := lists.Tabulate(len(turns), func(i int) *api.PreviewTurn { return &turns[i] })
	slices.SortStableFunc(shortestFirst, func(a, b *api.PreviewTurn) int { return len(a.Text) - len(b.Text) })
	for i, turn := range shortestFirst {
		text, wasClipped := clipText(turn.Text, maxBytes/(len(shortestFirst)-i))
		maxBytes -= len(text)
		if wasClipped {
			turn.Text = text + "…"
			clipped = true
		}
	}
	return clipped
}

// Excerpt returns about maxBytes of text that represent a sample without an image: its conversations, or else its
// text files, each with its name as the role. It returns nil if the sample has no text.
func Excerpt(members []loop.Member, maxBytes int) []api.PreviewTurn {
	var turns, prose, data []api.PreviewTurn
	for _, m := range members {
		if !isText(m.Bytes) {
			continue
		}

		file := api.PreviewTurn{Role: m.Ext, Text: strings.TrimSpace(string(m.Bytes))}
		if conversation, _ := turnsOf(m, len(m.Bytes)); conversation != nil {
			turns = append(turns, conversation...)
		} else if strings.HasSuffix(m.Ext, "json") {
			data = append(data, file)
		} else {
			prose = append(prose, file)
		}
	}

	// Show the first kind of text that the sample has.
	for _, shown := range [][]api.PreviewTurn{turns, prose, data} {
		shown = lists.Head(shown, maxTurns)
		if len(shown) > 0 {
			clipTurns(shown, maxBytes)
			return shown
		}
	}
	return nil
}
