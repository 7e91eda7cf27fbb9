// Package htmltable has the template functions that write the headers and cells of tables, for the web UI and
// reports:
//
//	{{thead "Gate" (headers "n" "Rejected" "Pass rate")}}
//	<tr>{{rowHeader .Name}}{{cells "n" (count .Rejected) (percent .Rate)}}</tr>
//
// The first argument of headers and cells is the CSS class of each element; the class n aligns numbers. Headers get
// the scope that screen readers need. As in html/template, every value is escaped unless it is a [template.HTML].
package htmltable
