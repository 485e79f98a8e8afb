package cli

import (
	"slices"
	"strings"
)

// kubectlArgs returns the arguments before "--". The rest are the command to run in a container.
func kubectlArgs(args []string) []string {
	if i := slices.Index(args, "--"); i >= 0 {
		return args[:i]
	}
	return args
}

// clusterFlag returns the value of kubectl's own --cluster flag, or "" if it is not set.
func clusterFlag(args []string) (value string) {
	args = kubectlArgs(args)
	for i, arg := range args {
		if given, ok := strings.CutPrefix(arg, "--cluster="); ok {
			value = given
		} else if arg == "--cluster" && i+1 < len(args) {
			value = args[i+1]
		}
	}
	return value
}

// wantsInput reports whether the arguments make kubectl read standard input. If they do not,
// kluster must leave the input unread for later commands, such as a shell's "while read" loop.
func wantsInput(args []string) bool { return slices.ContainsFunc(kubectlArgs(args), asksForInput) }

func asksForInput(arg string) bool {
	switch arg {
	case "-", "-f-", "--stdin", "--stdin=true", "--interactive", "--interactive=true":
		return true
	}
	if strings.HasSuffix(arg, "=-") || strings.HasSuffix(arg, "/dev/stdin") || strings.HasSuffix(arg, "/dev/fd/0") {
		return true
	}
	// Match -i, alone or combined with the other short flags of exec and run.
	short, ok := strings.CutPrefix(arg, "-")
	return ok && strings.HasPrefix(strings.TrimLeft(short, "qt"), "i") && !strings.HasSuffix(arg, "=false")
}

// wantsTerminal reports whether standard input is a terminal and the kubectl command needs a
// terminal. "edit" always does; "exec", "run" and "attach" do with -t.
func wantsTerminal(a *app, args []string) bool {
	isTTYFlag := func(arg string) bool {
		return arg == "--tty" || arg == "--tty=true" || arg == "-t" || strings.HasPrefix(arg, "-it") || strings.HasPrefix(arg, "-ti")
	}
	return a.Terminal() != nil && (slices.ContainsFunc(kubectlArgs(args), isTTYFlag) || len(args) > 0 && args[0] == "edit")
}
