package gates

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"

	"hone/loop"
)

// runConversations measures the gate duplicates on banking77's questions behind a prompt that all samples share. Each
// of its 77 intents has many paraphrases, so a valid question's nearest kept neighbours are paraphrases of it.
func runConversations(ctx context.Context, o *options) (measures []Measure, err error) {
	file := o.flags.String("banking77")
	if file == "" {
		fmt.Fprintln(o.log, "skipping conversations: --banking77 is not given")
		return nil, nil
	}

	set, err := csvSet(file)
	if err != nil {
		return nil, fmt.Errorf("--banking77: %w", err)
	}
	g, err := loadDuplicates(ctx)
	if err != nil {
		return nil, err
	}

	// The prompt has the vocabulary of the questions, which is the hardest case: it is the first 400 of their words.
	words := strings.Fields(strings.Join(set.texts, " "))
	prompt := strings.Join(words[:min(len(words), 400)], " ")
	chat := func(system, user string) loop.Member {
		// Strings always marshal.
		b, _ := json.Marshal([]map[string]string{
			{"role": "system", "content": system},
			{"role": "user", "content": user},
			{"role": "assistant", "content": "Let me look into that for you."},
		})
		return loop.Member{Ext: "messages.json", Bytes: b}
	}

	for _, layout := range []struct {
		name   string
		member func(question string) loop.Member
	}{
		{"alone", textMember},
		{"system-prompt", func(question string) loop.Member { return chat(prompt, question) }},
		{"same-turn", func(question string) loop.Member { return chat("", prompt+"\n\n"+question) }},
		{"same-paragraph", func(question string) loop.Member { return textMember(prompt + " " + question) }},
	} {
		groups, err := g.editedTexts(ctx, set.texts, rand.New(rand.NewPCG(o.seed, 0)), layout.member)
		if err != nil {
			return measures, err
		}

		// Report only the gate's default distance.
		for _, m := range duplicateRecall(layout.name, groups, nil) {
			if strings.Contains(m.Name, "/hone-default/") {
				measures = append(measures, m)
			}
		}
	}

	return measures, nil
}
