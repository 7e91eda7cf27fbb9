package labelstudio

import (
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"html"
	"io"
	"slices"
	"strings"

	"hone/api"
	"hone/dataset/files/labelling"
	"hone/internal/lists"
)

// The tools that a connection uses.
const (
	Choices   = "choices"
	Rectangle = "rectangle"
)

// controlTags has the tag of a labelling configuration for each tool.
var controlTags = map[string]string{
	Choices:   "Choices",
	Rectangle: "RectangleLabels",
	"polygon": "PolygonLabels",
	"brush":   "BrushLabels",
}

// wordJoiner stands for an invisible character. After a $, it keeps Label Studio from reading a variable's name.
const wordJoiner = "&#8288;"

// IsTool reports whether [NewConfig] accepts a tool.
func IsTool(tool string) bool { return controlTags[tool] != "" }

// ToolFor returns the usual tool for a question.
func ToolFor(question *api.LabelQuestion) string {
	if question.Boxes {
		return Rectangle
	}
	return Choices
}

// NewConfig returns Hone's labelling configuration.
func NewConfig(question *api.LabelQuestion, tool string) string {
	control := func(tool, name string, classes ...string) string {
		return fmt.Sprintf("  <%s name=%q toName=\"image\">\n%s  </%[1]s>\n", controlTags[tool], name, elements(tool, classes))
	}

	// A question for boxes has no choice "none of these", which could contradict the predicted boxes.
	var controls string
	switch {
	case tool == Choices:
		controls = control(Choices, "label", offered(tool, question.Classes)...)
	case question.Boxes:
		controls = control(tool, "regions", question.Classes...)
	default:
		controls = control(tool, "regions", question.Classes...) + control(Choices, "label", labelling.NoneOfThese)
	}
	return "<View>\n  <Image name=\"image\" value=\"$image\" zoom=\"true\"/>\n" + controls + "</View>\n"
}

// offered returns the answers that a tool needs for some classes.
func offered(tool string, classes []string) []string {
	if tool == Choices {
		return append(slices.Clip(classes), labelling.NoneOfThese)
	}
	return classes
}

// elements returns one XML element for each class, such as <Choice value="cat"/>. Label Studio shows the value, and
// exports the alias if there is one.
func elements(tool string, classes []string) (lines string) {
	tag := "Label"
	if tool == Choices {
		tag = "Choice"
	}
	for _, class := range classes {
		text := html.EscapeString(class)
		attributes := `value="` + strings.ReplaceAll(text, "$", "$"+wordJoiner) + `"`
		if strings.Contains(class, "$") {
			attributes += ` alias="` + text + `"`
		}
		lines += "    <" + tag + " " + attributes + "/>\n"
	}
	return lines
}

// labelColours are far apart. Label Studio's own depend on a class's name, and may be nearly equal.
var labelColours = strings.Fields("#ff0000 #0099ff #00cc00 #ff00ff #ff9900 #009999 #9900ff #cccc00 #996600 #ff99ff")

// withColours gives each label in some of Hone's elements a colour, after those of the project's earlier labels.
func withColours(text string, earlier int) string {
	parts := strings.Split(text, "<Label ")
	for i := 1; i < len(parts); i++ {
		parts[i] = fmt.Sprintf("background=%q %s", labelColours[(earlier+i-1)%len(labelColours)], parts[i])
	}
	return strings.Join(parts, "<Label ")
}

// form is the part of a labelling configuration that Hone's tasks use: an image, and one control for it.
type form struct {
	// control and image are the names of the two tags. imageKey is the key of the image in a task's data.
	control, image, imageKey string
	classes                  []string
	// end is the offset of the control's closing tag.
	end int
}

// tag is an element of a labelling configuration.
type tag struct {
	kind       string
	attributes map[string]string // by their names in lower case, since Label Studio ignores it
	// classes are those of the labels and choices within it. end is the offset of its closing tag, or 0 if it has none.
	classes []string
	end     int
}

// parseConfig returns the elements of a labelling configuration, except for labels and choices.
func parseConfig(config string) (tags []*tag, _ error) {
	var enclosing []*tag
	decoder := xml.NewDecoder(strings.NewReader(config))
	for {
		offset := decoder.InputOffset()
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			return tags, nil
		}
		if err != nil {
			return nil, err
		}

		switch element := token.(type) {
		case xml.StartElement:
			t := &tag{kind: element.Name.Local, attributes: map[string]string{}}
			for _, attribute := range element.Attr {
				t.attributes[strings.ToLower(attribute.Name.Local)] = attribute.Value
			}
			if t.kind == "Label" || t.kind == "Choice" {
				for _, outer := range enclosing {
					outer.classes = append(outer.classes, cmp.Or(t.attributes["alias"], t.attributes["value"]))
				}
			} else {
				tags = append(tags, t)
			}
			enclosing = append(enclosing, t)
		case xml.EndElement:
			if decoder.InputOffset() > offset { // otherwise the element has closed itself
				enclosing[len(enclosing)-1].end = int(offset)
			}
			enclosing = enclosing[:len(enclosing)-1]
		}
	}
}

// isBlank reports whether a labelling configuration is that of a new project.
func isBlank(config string) bool {
	tags, err := parseConfig(config)
	return err == nil && !slices.ContainsFunc(tags, func(t *tag) bool { return t.kind != "View" })
}

// findForm returns the form for a question. Of several controls, it takes the first that has the most of the classes.
func findForm(config string, question *api.LabelQuestion) (*form, error) {
	tags, err := parseConfig(config)
	if err != nil {
		return nil, fmt.Errorf("is no valid XML (%w)", err)
	}

	kind := controlTags[ToolFor(question)]
	isAsked := lists.Set(question.Classes)
	fit := func(classes []string) int {
		return lists.Count(classes, func(class string) bool { return isAsked[class] })
	}
	var best *form
	for _, t := range tags {
		image, hasImage := lists.First(tags, func(other *tag) bool {
			return other.kind == "Image" && other.attributes["name"] == t.attributes["toname"] && other.variable() != ""
		})
		isSuitable := t.kind == kind && hasImage && t.end != 0 && t.attributes["perregion"] != "true"
		if isSuitable && (best == nil || fit(t.classes) > fit(best.classes)) {
			best = &form{
				control:  t.attributes["name"],
				image:    image.attributes["name"],
				imageKey: image.variable(),
				classes:  t.classes,
				end:      t.end,
			}
		}
	}
	if best == nil {
		return nil, fmt.Errorf("has no <%s> for an <Image>", kind)
	}

	for _, t := range tags {
		if key := t.variable(); key != "" && key != best.imageKey && key != exampleKey {
			return nil, fmt.Errorf("needs $%s for its <%s>, which Hone's tasks lack", key, t.kind)
		}
	}
	return best, nil
}

// variable returns the key of a task's data that the element shows, or "".
func (t *tag) variable() string {
	if key, isVariable := strings.CutPrefix(t.attributes["value"], "$"); isVariable {
		return key
	}
	return ""
}

// missingLines returns the elements that the form's control lacks for a question.
func (f *form) missingLines(question *api.LabelQuestion) string {
	tool := ToolFor(question)
	has := lists.Set(f.classes)
	return elements(tool, lists.Filter(offered(tool, question.Classes), func(class string) bool { return !has[class] }))
}

// withLines returns the form's configuration with further lines at the end of the control. All other text stays.
func (f *form) withLines(config, lines string) string {
	before := strings.TrimRight(config[:f.end], " \t")
	indentation := config[len(before):f.end]
	return strings.TrimSuffix(before, "\n") + "\n" + lines + indentation + config[f.end:]
}
