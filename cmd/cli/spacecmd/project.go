package spacecmd

import (
	"errors"

	"github.com/urfave/cli/v3"

	"hone/cmd/cli/cmdutil"
	"hone/runner"
	"hone/runner/project"
)

// openProject returns the project in the working directory, which supplies what the command line lacks.
func openProject(cmd *cli.Command, lacking string) (*project.Project, error) {
	if !runner.IsProject() {
		return nil, cmdutil.Misusef(cmd, "needs %s", lacking)
	}
	return project.Open(".")
}

// openProjectWithGenerator is like openProject, and fails if the project has no generator's command.
func openProjectWithGenerator(cmd *cli.Command, lacking string) (*project.Project, error) {
	p, err := openProject(cmd, lacking)
	if err == nil && p.Generator == "" {
		return nil, errors.New("hone.yaml has no key generator: add it, or give " + lacking)
	}
	return p, err
}
