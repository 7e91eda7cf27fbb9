package spacecmd

import (
	"errors"

	"github.com/urfave/cli/v2"

	"hone/cli/cmdutil"
	"hone/runner"
	"hone/runner/project"
)

// openProject returns the project in the working directory, which supplies what the command line lacks.
func openProject(c *cli.Context, lacking string) (*project.Project, error) {
	if !runner.IsProject() {
		return nil, cmdutil.Misusef(c, "needs %s", lacking)
	}
	return project.Open(".")
}

// openProjectWithGenerator is like openProject, and fails if the project has no generator's command.
func openProjectWithGenerator(c *cli.Context, lacking string) (*project.Project, error) {
	p, err := openProject(c, lacking)
	if err == nil && p.Generator == "" {
		return nil, errors.New("hone.yaml has no key generator: add it, or give " + lacking)
	}
	return p, err
}
