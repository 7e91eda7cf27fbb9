package apidocs

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"hone/api"
	"hone/internal/lists"
	"hone/server/htmltable"
	"hone/server/httpapi/route"
)

// The page at /docs is an HTML rendering of /openapi.json. It is rendered on the server, so it needs no
// script and loads nothing from other hosts.
var (
	//go:embed docs.html
	docsHTML string
	//go:embed docs.css
	docsCSS []byte

	docsTemplate = template.Must(template.New("docs").Funcs(htmltable.Functions).Parse(docsHTML))
)

// docsPolicy lets the page load only what this server serves, and run no script.
const docsPolicy = "default-src 'self'; script-src 'none'; object-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// Register adds the page. It is rendered per request, so that it includes routes that are added later.
func Register(mux *http.ServeMux, to huma.API) {
	send := func(w http.ResponseWriter, contentType string, content []byte) {
		w.Header().Set("Content-Type", contentType)
		w.Header().Set("Content-Security-Policy", docsPolicy)
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Cache-Control", "no-cache")
		_, _ = w.Write(content) // the client may have disconnected
	}
	page := func(w http.ResponseWriter, r *http.Request) {
		var page bytes.Buffer
		d := docs{api: to.OpenAPI(), server: "http://" + r.Host}
		if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" {
			d.server = "https://" + r.Host
		}

		if err := docsTemplate.Execute(&page, d.page()); err != nil {
			route.WriteProblem(w,
				api.NewProblem(http.StatusInternalServerError, "cannot render the page: "+err.Error()))
			return
		}
		send(w, "text/html; charset=utf-8", page.Bytes())
	}
	mux.HandleFunc("GET /docs", page)
	mux.HandleFunc("GET /docs/style.css", func(w http.ResponseWriter, _ *http.Request) {
		send(w, "text/css; charset=utf-8", docsCSS)
	})
}

// docs renders the page from the OpenAPI description.
type docs struct {
	api    *huma.OpenAPI
	server string
}

type docsPage struct {
	Title, Version, Description, Server string
	Groups                              []docsGroup
	Types                               []docsType
}

type docsGroup struct {
	Name, Description string
	Routes            []docsRoute
}

// docsRoute is one operation. Bodies are its requests, Answers its successful responses, and Refusals its errors.
type docsRoute struct {
	ID, Method, Path, Summary, Description, Curl string
	Parameters                                   []docsField
	Bodies, Answers                              []docsBody
	Refusals                                     []docsRefusal
}

// docsBody is a request or response body in one content type, which is Kind. Status is empty for a request.
type docsBody struct {
	Status, Description, Kind, Example string
	Type                               typeDescription
	// Fields is set for an anonymous type, which has no entry of its own on the page.
	Fields []docsField
}

type docsRefusal struct{ Status, Meaning string }

type docsType struct {
	Name   string
	Fields []docsField
}

type docsField struct {
	Name, In, Description, Limits string
	Required                      bool
	Type                          typeDescription
}

// page returns the data of the template docs.html.
func (d *docs) page() docsPage {
	page := docsPage{
		Title:       d.api.Info.Title,
		Version:     d.api.Info.Version,
		Description: d.api.Info.Description,
		Server:      d.server,
	}

	// Group the routes by their first tag. The declared tags come first, in their order.
	groupIndex := map[string]int{}
	for _, tag := range d.api.Tags {
		groupIndex[tag.Name] = len(page.Groups)
		page.Groups = append(page.Groups, docsGroup{Name: tag.Name, Description: tag.Description})
	}

	for path, item := range d.api.Paths {
		for method, o := range map[string]*huma.Operation{
			"GET":    item.Get,
			"PUT":    item.Put,
			"POST":   item.Post,
			"DELETE": item.Delete,
		} {
			if o == nil || o.Hidden {
				continue
			}

			name := "Other"
			if len(o.Tags) > 0 {
				name = o.Tags[0]
			}
			if _, ok := groupIndex[name]; !ok {
				groupIndex[name] = len(page.Groups)
				page.Groups = append(page.Groups, docsGroup{Name: name})
			}

			g := &page.Groups[groupIndex[name]]
			g.Routes = append(g.Routes, d.route(method, path, o))
		}
	}

	// Drop the empty groups, and sort what came from maps, so that the page is deterministic.
	page.Groups = slices.DeleteFunc(page.Groups, func(g docsGroup) bool { return len(g.Routes) == 0 })
	for _, group := range page.Groups {
		slices.SortFunc(group.Routes, func(a, b docsRoute) int {
			return cmp.Or(strings.Compare(a.Path, b.Path), strings.Compare(a.Method, b.Method))
		})
	}

	for name, schema := range d.api.Components.Schemas.Map() {
		page.Types = append(page.Types, docsType{Name: name, Fields: d.fields(schema, "#/components/schemas/"+name)})
	}
	lists.SortBy(page.Types, func(t docsType) string { return t.Name })
	return page
}

// route describes one operation: its parameters, request bodies and responses, and an example request.
func (d *docs) route(method, path string, o *huma.Operation) docsRoute {
	r := docsRoute{
		ID:          o.OperationID,
		Method:      method,
		Path:        path,
		Summary:     o.Summary,
		Description: o.Description,
	}

	for _, p := range o.Parameters {
		r.Parameters = append(r.Parameters, docsField{
			Name:        p.Name,
			In:          p.In,
			Description: cmp.Or(p.Description, p.Schema.Description),
			Required:    p.Required,
			Type:        d.describeType(p.Schema),
			Limits:      limits(p.Schema),
		})
	}

	if o.RequestBody != nil {
		for _, contentType := range lists.SortedKeys(o.RequestBody.Content) {
			r.Bodies = append(r.Bodies,
				d.body("", o.RequestBody.Description, contentType, o.RequestBody.Content[contentType]))
		}
	}

	// An error response is listed without its body, which is always a problem document.
	for _, status := range lists.SortedKeys(o.Responses) {
		response := o.Responses[status]
		if status >= "400" {
			r.Refusals = append(r.Refusals, docsRefusal{status, response.Description})
			continue
		}

		for _, contentType := range lists.SortedKeys(response.Content) {
			r.Answers = append(r.Answers,
				d.body(status, response.Description, contentType, response.Content[contentType]))
		}
		if len(response.Content) == 0 {
			r.Answers = append(r.Answers, docsBody{Status: status, Description: response.Description})
		}
	}

	r.Curl = d.curl(&r, o)
	return r
}

// body describes a request or response body. A JSON body without an example gets one that is built from its schema.
func (d *docs) body(status, description, contentType string, m *huma.MediaType) docsBody {
	b := docsBody{Status: status, Description: description, Kind: contentType}
	if b.Description == "OK" {
		b.Description = ""
	}

	switch example := m.Example.(type) {
	case nil:
		if m.Schema != nil && strings.Contains(contentType, "json") {
			b.Example = indented(d.example(m.Schema, 0))
		}
	case string:
		b.Example = example
	default:
		text, _ := json.MarshalIndent(example, "", "  ") // cannot fail: the example is a literal in this program
		b.Example = string(text)
	}

	if m.Schema != nil {
		b.Type = d.describeType(m.Schema)
		b.Fields = d.fields(m.Schema, "")
	}
	return b
}

// curl returns a command line that sends the request.
func (d *docs) curl(r *docsRoute, o *huma.Operation) string {
	target := r.Path
	var query []string
	var b strings.Builder
	b.WriteString("curl")
	if r.Method != http.MethodGet {
		b.WriteString(" -X " + r.Method)
	}

	for _, p := range o.Parameters {
		example := fmt.Sprint(parameterExample(p))
		switch {
		case p.In == "path":
			target = strings.ReplaceAll(target, "{"+p.Name+"}", example)
		case p.In == "query" && p.Required:
			query = append(query, p.Name+"="+example)
		}
	}

	if len(query) > 0 {
		target += "?" + strings.Join(query, "&")
	}

	if len(r.Bodies) > 0 {
		// The content types are sorted, and the last is the easiest to type.
		body := r.Bodies[len(r.Bodies)-1]
		fmt.Fprintf(&b, " -H 'Content-Type: %s'", body.Kind)
		if body.Kind == "application/json" {
			fmt.Fprintf(&b, " \\\n  -d '%s'", compact(body.Example))
		} else {
			b.WriteString(" --data-binary @FILE")
		}
		b.WriteString(" \\\n ")
	}

	fmt.Fprintf(&b, " '%s%s'", d.server, target)
	return b.String()
}

func parameterExample(p *huma.Param) any {
	switch {
	case p.Example != nil:
		return p.Example
	case p.Schema != nil && len(p.Schema.Examples) > 0:
		return p.Schema.Examples[0]
	case p.Schema != nil && p.Schema.Type == huma.TypeInteger:
		return 1
	}
	return strings.ToUpper(p.Name)
}
