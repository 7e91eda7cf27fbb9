package report

import (
	"slices"
	"strings"

	"hone/api"
	"hone/internal/chat"
	"hone/internal/lists"
	"hone/loop"
)

// maxTurns bounds the messages shown of a conversation.
const maxTurns = 64

// turnsOf returns a member's conversation within room bytes, or nil if it is none. Each message gets an equal share
// of what the shorter ones leave, so that a long prompt does not hide the answer.
func turnsOf(m loop.Member, room int) (turns []api.PreviewTurn, clipped bool) {
	if !strings.HasSuffix(m.Ext, "json") {
		return nil, false
	}
	messages := chat.Parse(m.Bytes)
	for _, message := range messages[:min(len(messages), maxTurns)] {
		role, _ := clipText(message.Role, 32)
		turns = append(turns, api.PreviewTurn{Role: role, Text: message.Text})
	}
	return turns, share(turns, room) || len(messages) > maxTurns
}

// share shortens the longest texts until all fit into room bytes, and reports whether it had to.
func share(turns []api.PreviewTurn, room int) (clipped bool) {
	order := lists.Tabulate(len(turns), func(i int) *api.PreviewTurn { return &turns[i] })
	slices.SortStableFunc(order, func(a, b *api.PreviewTurn) int { return len(a.Text) - len(b.Text) })
	for i, turn := range order {
		text, cut := clipText(turn.Text, room/(len(order)-i))
		if room -= len(text); cut {
			turn.Text, clipped = text+"…", true
		}
	}
	return clipped
}

// Excerpt returns about room bytes of text that stand for a sample without an image: its conversations, or else its
// text files, each with its name as the role. It returns nil if the sample has no text.
func Excerpt(members []loop.Member, room int) []api.PreviewTurn {
	var turns, prose, data []api.PreviewTurn
	for _, m := range members {
		if !isText(m.Bytes) {
			continue
		}
		file := api.PreviewTurn{Role: m.Ext, Text: strings.TrimSpace(string(m.Bytes))}
		if own, _ := turnsOf(m, len(m.Bytes)); own != nil {
			turns = append(turns, own...)
		} else if strings.HasSuffix(m.Ext, "json") {
			data = append(data, file)
		} else {
			prose = append(prose, file)
		}
	}
	for _, shown := range [][]api.PreviewTurn{turns, prose, data} {
		if shown = shown[:min(len(shown), maxTurns)]; len(shown) > 0 {
			share(shown, room)
			return shown
		}
	}
	return nil
}
