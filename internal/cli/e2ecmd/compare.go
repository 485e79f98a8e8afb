package e2ecmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/cli/command"
)

const e2eCompareLong = `Compare spec results and durations across runs. REPORT is a report directory or a report.json file.

Exits with status 3 if a spec passes in one run and fails in another, unless the failure is expected
(see "kluster e2e run --expectations").`

func newE2ECompareCmd(a *app) *cobra.Command {
	var output command.Choice
	var html command.OutFile
	cmd := &cobra.Command{
		Use:   "compare REPORT REPORT...",
		Short: "Compare test reports",
		Long:  e2eCompareLong,
		Example: `  # Compare two runs
  kluster e2e compare containerd/ cri-o/

  # Also write the comparison as HTML
  kluster e2e compare before after --html compared.html`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 {
				return command.UsageError(cmd, "at least two reports are required")
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error { return runE2ECompare(a, args, output.Value, html) },
	}
	command.AddOutput(cmd, &output, command.FormatText)
	cmd.Flags().StringVar(&html.Path, "html", "", "write an HTML comparison to `FILE`")
	command.AddForce(cmd, &html.Force, "the --html file")
	return cmd
}

func runE2ECompare(a *app, paths []string, format string, html command.OutFile) error {
	if err := html.Check("a kluster report", command.Marked(`<meta name="generator" content="kluster">`)); err != nil {
		return err
	}
	reports, err := report.LoadAll(paths...)
	if err != nil {
		return command.BadInput("%w", err)
	}
	compared, err := report.Compare(reports...)
	if err != nil {
		return err
	}
	if html.Path != "" {
		if err := writePage(html.Path, compared); err != nil {
			return err
		}
	}
	a.Close()
	if err := printDocument(a, format, compared); err != nil {
		return err
	}
	return compared.Err()
}

// document is a report or a comparison.
type document interface {
	JSON() ([]byte, error)
	Text() string
}

func printDocument(a *app, format string, d document) error {
	if !command.IsData(format) {
		_, err := io.WriteString(a.Streams.Out, d.Text())
		return err
	}
	text, err := d.JSON()
	if err != nil {
		return err
	}
	if format == command.FormatYAML {
		return command.PrintData(a.Streams.Out, format, json.RawMessage(text))
	}
	_, err = a.Streams.Out.Write(append(text, '\n'))
	return err
}

func writePage(file string, c *report.Comparison) error {
	f, err := os.Create(file)
	if err != nil {
		return command.BadInput("--html: %w", err)
	}
	if err := errors.Join(c.WriteHTML(f), f.Close()); err != nil {
		return fmt.Errorf("writing %s: %w", file, err)
	}
	return nil
}
