package gate

import (
	"bytes"
	"encoding/json"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"hone/dataset/media/callfiles"
	"hone/dataset/media/quality/fingerprint"
	"hone/loop"
	"hone/loop/sample"
)

// landscape draws overlapping discs. tone maps their brightness, 0 to 1, to that of the image.
func landscape(size int, seed uint64, tone func(float64) float64) *image.Gray16 {
	random, img := rand.New(rand.NewPCG(seed, 0)), image.NewGray16(image.Rect(0, 0, size, size))
	var discs [40][4]float64
	for i := range discs {
		discs[i] = [4]float64{random.Float64(), random.Float64(), .05 + random.Float64()/5, random.Float64()}
	}

	for i := range size * size {
		x, y, v := (float64(i%size)+.5)/float64(size), (float64(i/size)+.5)/float64(size), .5
		for _, d := range discs {
			v += (d[3] - v) * min(1, max(0, 40*(d[2]-math.Hypot(x-d[0], y-d[1]))))
		}
		img.SetGray16(i%size, i/size, color.Gray16{uint16(0xffff * min(1, max(0, tone(v))))})
	}
	return img
}

func loadFingerprinter(t *testing.T, space *loop.Space, parameters string) (Gate, error) {
	gating := &loop.Gating{Setups: map[string]loop.GateSetup{"duplicates": {Parameters: json.RawMessage(parameters)}}}
	loaded, err := New(Options{}).Load(t.Context(), space, []string{"duplicates"}, gating)
	if err != nil {
		return nil, err
	}
	return loaded.Gates[0], nil
}

// relation returns "exact", "near" or "distinct".
func relation(t *testing.T, space *loop.Space, parameters string, a, b *Sample) string {
	t.Helper()
	g, err := loadFingerprinter(t, space, parameters)
	if err != nil {
		t.Fatal(err)
	}

	var prints [2]fingerprint.Fingerprint
	for i, s := range []*Sample{a, b} {
		if ok, reason, _ := judge(t, g, s); !ok {
			t.Fatal(reason)
		}
		if prints[i], err = fingerprint.Decode(s.Fingerprint()); err != nil {
			t.Fatal(err)
		}
	}

	switch {
	case prints[0].Digest == prints[1].Digest:
		return "exact"
	case prints[1].Matches(&prints[0]):
		return "near"
	}
	return "distinct"
}

// withFiles returns a sample with the given names and contents.
func withFiles(pairs ...string) *Sample {
	s := &Sample{}
	for pair := range slices.Chunk(pairs, 2) {
		s.Members = append(s.Members, loop.Member{Ext: pair[0], Bytes: []byte(pair[1])})
	}
	return s
}

func TestDuplicateImages(t *testing.T) {
	same := func(v float64) float64 { return v }
	random := rand.New(rand.NewPCG(1, 1))
	noisy := func(v float64) float64 { return v + random.NormFloat64()*4/255 }
	twelveBit := func(tone func(float64) float64) func(float64) float64 {
		return func(v float64) float64 { return tone(v) / 16 }
	}
	scene := func(size int, seed uint64, tone func(float64) float64) string {
		return string(encode(t, landscape(size, seed, tone)))
	}
	drawn := func(value func(x, y float64) float64) string {
		img := image.NewGray(image.Rect(0, 0, 96, 96))
		for i := range img.Pix {
			img.Pix[i] = uint8(value(float64(i%96)-47.5, float64(i/96)-47.5))
		}
		return string(encode(t, img))
	}
	disc := func(radius float64) string {
		return drawn(func(x, y float64) float64 { return 200 * min(1, max(0, radius-math.Hypot(x, y))) })
	}
	// vignette is a dark frame with a faint spot.
	vignette := func(at float64) string {
		return drawn(func(x, y float64) float64 { return 6 - math.Hypot(x-9, y-5)/20 + min(1, max(0, 3-math.Hypot(x-at, y))) })
	}
	var stored, lossy bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(&stored, landscape(96, 1, same)); err != nil {
		t.Fatal(err)
	}
	if err := jpeg.Encode(&lossy, landscape(96, 1, same), &jpeg.Options{Quality: 50}); err != nil {
		t.Fatal(err)
	}
	original, copied := scene(96, 1, same), scene(96, 1, noisy)
	only := func(file string) *Sample { return withFiles("image.png", file) }
	for _, c := range []struct {
		name, parameters string
		a, b             *Sample
		want             string
	}{
		{"other labels", "{}", withFiles("image.png", original, "label.json", "1"), withFiles("image.png", original, "label.json", "2"), "exact"},
		{"other compression", "{}", only(original), only(stored.String()), "exact"},
		{"noise", "{}", only(original), only(copied), "near"},
		{"JPEG", "{}", only(original), withFiles("image.jpg", lossy.String()), "near"},
		{"another size", "{}", only(original), only(scene(150, 1, same)), "near"},
		{"12 bits of 16", "{}", only(scene(96, 1, twelveBit(same))), only(scene(96, 1, twelveBit(noisy))), "near"},
		{"another scene", "{}", only(original), only(scene(96, 2, same)), "distinct"},
		{"by night", "{}", only(original), only(scene(96, 1, func(v float64) float64 { return v / 2 })), "distinct"},
		{"in fog", "{}", only(original), only(scene(96, 1, func(v float64) float64 { return .25 + v/2 })), "distinct"},
		{"flat", "{}", only(drawn(func(_, _ float64) float64 { return 9 })), only(drawn(func(_, _ float64) float64 { return 10 })), "distinct"},
		{"dark", "{}", only(vignette(-20)), only(vignette(20)), "distinct"},
		{"symmetric", "{}", only(disc(30)), only(disc(30.5)), "distinct"},
		{"tiny", "{}", only(scene(16, 1, same)), only(scene(16, 1, noisy)), "distinct"},
		{"tiny and equal", "{}", only(scene(16, 1, same)), only(scene(16, 1, same)), "exact"},
		{"exact only", `{"near":false}`, only(original), only(copied), "distinct"},
		{"a smaller distance", `{"distance":0}`, only(original), only(copied), "distinct"},
		{"the same question", `{"members":["image.png","q.txt"]}`, withFiles("image.png", original, "q.txt", "Who?"), withFiles("image.png", copied, "q.txt", "Who?"), "near"},
		{"another question", `{"members":["image.png","q.txt"]}`, withFiles("image.png", original, "q.txt", "Who?"), withFiles("image.png", original, "q.txt", "How?"), "distinct"},
	} {
		if got := relation(t, &loop.Space{}, c.parameters, c.a, c.b); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}

	// Samples that share a sticky scene are meant to look alike, unless their whole scenario is the same.
	at := func(file string, codes ...loop.Code) *Sample {
		s := only(file)
		s.Scenario.Codes = codes
		return s
	}
	for _, c := range []struct {
		sticky     int
		parameters string
		b          *Sample
		want       string
	}{
		{0, "{}", at(copied, 0, 1), "near"},
		{0, `{"within":["pose"]}`, at(copied, 0, 1), "distinct"},
		{0, `{"within":["pose"]}`, at(copied, 1, 0), "near"},
		{50, "{}", at(copied, 0, 1), "distinct"},
		{50, "{}", at(copied, 0, 0), "near"},
		{50, "{}", at(original, 0, 1), "exact"},
		{50, `{"within":[]}`, at(copied, 0, 1), "near"},
	} {
		space := &loop.Space{Factors: []loop.Factor{{Name: "scene", Sticky: c.sticky}, {Name: "pose"}}}
		if got := relation(t, space, c.parameters, at(original, 0, 0), c.b); got != c.want {
			t.Errorf("sticky %d, %s, scenario %v: %s, want %s", c.sticky, c.parameters, c.b.Scenario.Codes, got, c.want)
		}
	}
}

func TestDuplicateTexts(t *testing.T) {
	const text = "I ordered a new card two weeks ago, and it has still not arrived. Could you please tell me where it is now, and how long I must wait?"
	edited := strings.Replace(text, "arrived", "arived", 1)
	chat := func(content string) string {
		return `{"conversation_messages_of_the_customer_with_the_bank":[{"text_of_the_message":"` + content + `"}]}`
	}
	for _, c := range []struct{ name, parameters, ext, a, b, want string }{
		{"equal", "{}", "text.txt", text, text, "exact"},
		{"case and punctuation", `{"distance":0}`, "text.txt", text, strings.ToUpper(strings.ReplaceAll(text, ",", " -")), "near"},
		{"a typo", "{}", "text.txt", text, edited, "near"},
		{"the same topic", "{}", "text.txt", text, "Two weeks ago I ordered a card. Where is it? It has not arrived.", "distinct"},
		{"short", "{}", "text.txt", "Yes, please.", "Yes, please!", "distinct"},
		{"too long to hash", "{}", "text.txt", strings.Repeat(text, 10_000), strings.Repeat(text, 10_001), "distinct"},
		{"records", "{}", "record.json", chat(text), chat(edited), "distinct"},
		{"equal records", "{}", "record.json", chat(text), chat(text), "exact"},
		{"JSON that is named", `{"members":["chat.json"]}`, "chat.json", chat(text), chat(edited), "near"},
		{"JSON with the same keys", `{"members":["chat.json"],"distance":40}`, "chat.json", chat("Hi"), chat("No"), "distinct"},
		{"binary", "{}", "audio.wav", "\x00" + text, "\x00" + edited, "distinct"},
	} {
		if got := relation(t, &loop.Space{}, c.parameters, withFiles(c.ext, c.a), withFiles(c.ext, c.b)); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestDuplicatesBadInput(t *testing.T) {
	space := &world(t).Space
	for parameters, want := range map[string]string{
		`{"distance":81}`:             "distance: 81 is not between 0 and 80",
		`{"distance":-1}`:             "distance: -1 is not between 0 and 80",
		`{"near":false,"distance":3}`: "near: distance and within apply only to near duplicates",
		`{"members":[]}`:              "members: the list is empty",
		`{"members":[3]}`:             "members[0]: 3 is not the name",
		`{"within":["lihgt"]}`:        `within[0]: space "s" has no factor "lihgt"`,
	} {
		if _, err := loadFingerprinter(t, space, parameters); err == nil || !strings.Contains(err.Error(), "gates[0].duplicates."+want) {
			t.Errorf("%s: %v; want %s", parameters, err, want)
		}
	}

	for _, c := range []struct {
		parameters string
		sample     *Sample
		want       string
	}{
		{`{"members":["text.txt"]}`, withFiles("image.png", ""), "there is no text.txt"},
		{"{}", withFiles("image.png", "text"), "image.png is not a readable image"},
		{"{}", withFiles("image.jpg", "\xff\xd8\xff"), "image.jpg is not a readable image"},
		{"{}", withFiles("image.jpg", string(bomb(t, 30_000, 30_000))), "30000 x 30000 pixels"},
	} {
		g, err := loadFingerprinter(t, space, c.parameters)
		if err != nil {
			t.Fatal(err)
		}
		if ok, reason, _ := judge(t, g, c.sample); ok || !strings.Contains(reason, c.want) {
			t.Errorf("accepted %v, %q; want %q", ok, reason, c.want)
		}
	}
}

// Rows have fingerprints, and a gate machine's result is refused without them.
func TestRowsHaveFingerprints(t *testing.T) {
	lake := newMemoryLake()
	delivery := deliver(t, lake, unitOf(sample.Train, 0, 0, 2), members(t))
	for gate, want := range map[string]bool{"duplicates": true, "blank": false} {
		stage := New(Options{Lake: lake})
		judged := judgeAll(t, stage, lookupOf(world(t), gate), delivery)[0]
		if len(judged.Samples) != 2 || (judged.Samples[1].Fingerprint != nil) != want {
			t.Fatalf("gate %s: %+v", gate, judged.Samples)
		}
		if err := stage.Verify(world(t), []string{gate}, &judged); err != nil {
			t.Error(err)
		}

		judged.Samples[1].Fingerprint = nil
		if err := stage.Verify(world(t), []string{gate}, &judged); (err != nil) != want {
			t.Errorf("gate %s, a row without a fingerprint: %v", gate, err)
		}
	}
}

// prose returns seeded words.
func prose(seed uint64, words int) string {
	random, all := rand.New(rand.NewPCG(seed, 0)), make([]string, words)
	for i := range all {
		for range 3 + random.IntN(5) {
			all[i] += string(rune('a' + random.IntN(26)))
		}
	}
	return strings.Join(all, " ")
}

func TestDuplicatesComparesWhatVaries(t *testing.T) {
	document, ask, other, answer := prose(1, 600), prose(2, 12), prose(3, 12), prose(4, 150)
	turns := func(system, user, assistant string) string {
		b, _ := json.Marshal([]map[string]string{{"role": "system", "content": system}, {"role": "user", "content": user}, {"role": "assistant", "content": assistant}})
		return string(b)
	}
	chat := func(system, user, assistant string, more ...string) *Sample {
		return withFiles(append(more, "messages.json", turns(system, user, assistant))...)
	}

	call := func(id, arguments string) *Sample {
		return withFiles("chat.json", `{"messages":[{"role":"user","content":"`+ask+`"},{"role":"assistant","tool_calls":[{"id":"`+id+`","function":{"arguments":`+arguments+`}}]}]}`)
	}
	shareGPT := func(user string) *Sample {
		return withFiles("label.json", `{"conversations":[{"from":"system","value":"`+document+`"},{"from":"human","value":"`+user+`"}]}`)
	}
	text := func(content string) *Sample { return withFiles("text.txt", content) }
	photo := string(encode(t, landscape(96, 1, func(v float64) float64 { return v })))
	for _, c := range []struct {
		name string
		a, b *Sample
		want string
	}{
		{"a shared system prompt", chat(document, ask, "Yes."), chat(document, other, "Yes."), "distinct"},
		{"another short answer", chat(document, ask, "Yes."), chat(document, ask, "No."), "distinct"},
		{"punctuation behind a system prompt", chat(document, ask, answer), chat(document, ask+"?", answer), "near"},
		{"a word of a long answer", chat(document, ask, answer+" so\n\n"+other), chat(document, ask, answer+" thus\n\n"+other), "near"},
		{"a document before the question", chat("", document+" "+ask, "Yes."), chat("", document+" "+other, "Yes."), "distinct"},
		{"a question inside a template", chat("", document+"\n\n"+ask+"\n\n"+answer, ""), chat("", document+"\n\n"+other+"\n\n"+answer, ""), "distinct"},
		{"an answer that repeats the question", chat(document, ask, ask), chat(document, other, other), "distinct"},
		{"ShareGPT", shareGPT(ask), shareGPT(other), "distinct"},
		{"a copy in ShareGPT", shareGPT(ask), shareGPT(strings.ToUpper(ask)), "near"},
		{"another ID of a call", call("call_a", `{"n":5}`), call("call_b", `{"n":5}`), "near"},
		{"an argument named id", call("a", `{"id":"ORD-1"}`), call("a", `{"id":"ORD-2"}`), "distinct"},
		{"a question on a line of a template", chat("", document+"\n"+ask+"\n"+answer, ""), chat("", document+"\n"+other+"\n"+answer, ""), "distinct"},
		{"another number in a question", chat("", ask+" It was 12 days ago.", ""), chat("", ask+" It was 13 days ago.", ""), "distinct"},
		{"another operator", chat("", ask+" 12 + 5", ""), chat("", ask+" 12 * 5", ""), "distinct"},
		{"another emoji", chat("", ask+" 😀", ""), chat("", ask+" 😢", ""), "distinct"},
		{"records with a shared context", withFiles("context.md", document, "pair.json", `{"input":"`+ask+`"}`), withFiles("context.md", document, "pair.json", `{"input":"`+other+`"}`), "distinct"},
		{"a byte order mark and a time", withFiles("q.json", `{"created":1,"query":"`+ask+`"}`), withFiles("q.json", "\ufeff"+`{"created":2,"query":"`+ask+`"}`), "near"},
		{"another sign", call("a", `{"n":5}`), call("a", `{"n":-5}`), "distinct"},
		{"another URL", call("a", `"https://example.org/`+strings.ReplaceAll(ask, " ", "/")+`/1"`), call("a", `"https://example.org/`+strings.ReplaceAll(ask, " ", "/")+`/2"`), "distinct"},
		{"a shared topic", chat("", ask, "", "topic.txt", "billing"), chat("", other, "", "topic.txt", "billing"), "distinct"},
		{"another topic", chat("", ask, "", "topic.txt", "billing"), chat("", ask, "", "topic.txt", "cards"), "exact"},
		{"records with a shared topic", withFiles("pair.json", `["a"]`, "topic.txt", "billing"), withFiles("pair.json", `["b"]`, "topic.txt", "billing"), "distinct"},
		{"a text with other metadata", withFiles("meta.json", "1", "text.txt", ask), withFiles("meta.json", "2", "text.txt", ask), "exact"},
		{"other usage", chat("", ask, "", "usage.json", "1"), chat("", ask, "", "usage.json", "2"), "exact"},
		{"a shared side document", chat("", ask, "", "source.html", document), chat("", other, "", "source.html", document), "distinct"},
		{"a shared image", chat("", ask, "", "image.png", photo), chat("", other, "", "image.png", photo), "distinct"},
		{"an image's prompt", withFiles("image.png", photo, "meta.json", `{"prompt":"a"}`), withFiles("image.png", photo, "meta.json", `{"prompt":"b"}`), "exact"},
		{"a shared context", withFiles("context.md", document, "question.txt", ask), withFiles("context.md", document, "question.txt", other), "distinct"},
		{"a copy with a context", withFiles("context.md", document, "question.txt", ask), withFiles("context.md", document, "question.txt", ask+"?"), "near"},
		{"a question before a document", text(ask + " " + document), text(other + " " + document), "distinct"},
		{"a word of a document", text(document + " so " + answer), text(document + " thus " + answer), "near"},
		{"a Chinese comma", text("我两周前订的新卡到现在还没有收到"), text("我两周前订的新卡，到现在还没有收到。"), "near"},
		{"another Chinese question", text("我两周前订的新卡到现在还没有收到"), text("请问怎样才能修改我的银行卡密码"), "distinct"},
		{"Japanese widths", text("新しいカードが2週間たっても届きません"), text("新しいｶｰﾄﾞが２週間たっても、届きません"), "near"},
		{"decomposed accents", text("Où est passée ma carte préférée ?"), text("Ou\u0300 est passe\u0301e ma carte pre\u0301fe\u0301re\u0301e\u200b ?"), "near"},
	} {
		if got := relation(t, &loop.Space{}, "{}", c.a, c.b); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTheFilesOfTheirCallsDoNotMakeEqualSamplesDistinct(t *testing.T) {
	for _, own := range []string{"file.wav", "points.npy", "label.json"} {
		first := withFiles(own, "1", callfiles.Member, "a log")
		second := withFiles(own, "1", callfiles.Member, "another log")

		if got := relation(t, &loop.Space{}, "{}", first, second); got != "exact" {
			t.Errorf("%s: %s", own, got)
		}
	}
}
