package labelstudio

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
)

// TokenVariable is the environment variable with the token, as in Label Studio's SDK.
const TokenVariable = "LABEL_STUDIO_API_KEY"

// Address locates a project.
type Address struct {
	// Root is the URL of Label Studio, with its path prefix and without a final slash.
	Root    string
	Project int
}

// projectPath matches the path of any page of a project.
var projectPath = regexp.MustCompile(`^(.*)/projects/([1-9]\d{0,8})(/.*)?$`)

// ParseAddress reads the address of any page of a project. Its error does not repeat the text, which may have a password.
func ParseAddress(text string) (Address, error) {
	const remedy = "copy the project's address from the browser, such as http://localhost:8080/projects/7"
	parsed, err := url.Parse(text)
	if err != nil || (parsed.Scheme != "http" && parsed.Scheme != "https") || parsed.Host == "" {
		return Address{}, errors.New("it is no HTTP address; " + remedy)
	}
	if parsed.User != nil {
		return Address{}, errors.New("remove the user and the password from the address, and put a token into " + TokenVariable)
	}
	match := projectPath.FindStringSubmatch(parsed.EscapedPath())
	if match == nil {
		return Address{}, errors.New("the address names no project; " + remedy)
	}

	project, err := strconv.Atoi(match[2])
	return Address{Root: parsed.Scheme + "://" + parsed.Host + match[1], Project: project}, err
}

// String returns the address of the project's page.
func (a Address) String() string { return fmt.Sprintf("%s/projects/%d", a.Root, a.Project) }
