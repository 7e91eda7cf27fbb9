package htmltable

import (
	"html/template"
	"strings"
)

// Functions are the template functions of the package.
var Functions = template.FuncMap{
	"thead":     thead,
	"headers":   headers,
	"rowHeader": rowHeader,
	"cells":     cells,
}

// thead returns a table's head. Each column is the text of a header without a class, or a result of headers.
func thead(columns ...any) template.HTML {
	var row template.HTML
	for _, column := range columns {
		markup, ok := column.(template.HTML)
		if !ok {
			markup = headers("", column)
		}
		row += markup
	}
	return "<thead><tr>" + row + "</tr></thead>"
}

// headers returns a column header for each value.
func headers(class string, values ...any) template.HTML {
	return elements("th", ` scope="col"`, class, values...)
}

// rowHeader returns the cell that names a row.
func rowHeader(value any) template.HTML { return elements("th", ` scope="row"`, "", value) }

// cells returns a data cell for each value.
func cells(class string, values ...any) template.HTML { return elements("td", "", class, values...) }

// elements wraps each value in an element. The tag and the attributes are trusted.
func elements(tag, attributes, class string, values ...any) template.HTML {
	if class != "" {
		attributes += ` class="` + template.HTMLEscapeString(class) + `"`
	}

	var out strings.Builder
	for _, value := range values {
		content, ok := value.(template.HTML)
		if !ok {
			content = template.HTML(template.HTMLEscaper(value))
		}
		out.WriteString("<" + tag + attributes + ">" + string(content) + "</" + tag + ">")
	}
	return template.HTML(out.String())
}
