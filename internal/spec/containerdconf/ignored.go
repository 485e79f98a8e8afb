package containerdconf

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Dump is the output of "containerd config dump" or "containerd config default".
type Dump struct {
	settings []tomlkeys.Setting
	// unknown has the keys that containerd 2 has warned of, after its conversion to the newest version.
	unknown []tomlkeys.Key
}

var unknownKey = regexp.MustCompile(`msg="Ignoring unknown key in TOML.* key=(?:"([^"]*)"|(\S+))(?: plugin=(\S+))?`)

// ParseDump reads the command's stdout and stderr together.
func ParseDump(output string) (Dump, error) {
	var dump Dump
	var document strings.Builder
	for line := range strings.Lines(output) {
		if !strings.HasPrefix(line, `time="`) {
			document.WriteString(line)
		} else if match := unknownKey.FindStringSubmatch(line); match != nil {
			dump.unknown = append(dump.unknown, loggedKey(match[1]+match[2], match[3]))
		}
	}

	var table tomlkeys.Table
	err := toml.Unmarshal([]byte(document.String()), &table)
	dump.settings = xslices.Map(tomlkeys.Flatten(table), SettingAsVersion3)
	return dump, err
}

func loggedKey(names, plugin string) tomlkeys.Key {
	if plugin == "" {
		return strings.Fields(names)
	}
	return slices.Concat(tomlkeys.Key{"plugins", plugin}, strings.Fields(names))
}

// Ignores reports whether containerd does not know a key of one of its files.
func (d Dump) Ignores(key tomlkeys.Key, isContainerd1 bool) bool {
	isVersion3 := key.Within(tomlkeys.Key{"plugins", PluginImages}) || key.Within(tomlkeys.Key{"plugins", PluginRuntime})
	return isContainerd1 && isVersion3 || d.Lacks(key, isContainerd1)
}

// Lacks reports whether containerd does not know a key under its name in any version. containerd 1 does not
// warn, but leaves the key out.
func (d Dump) Lacks(key tomlkeys.Key, isContainerd1 bool) bool {
	if isContainerd1 {
		return !slices.ContainsFunc(d.settings, func(s tomlkeys.Setting) bool { return Means(s.Key, key) })
	}
	return slices.ContainsFunc(d.unknown, func(table tomlkeys.Key) bool {
		return key.Within(table) || AsVersion3(key).Within(table)
	})
}

// IsConverted reports whether a key of a patch becomes a hosts.toml file.
func IsConverted(key tomlkeys.Key) bool {
	return Means(key, CRIKey("registry", "mirrors")) || Means(key, CRIKey("registry", "configs", "*", "tls"))
}

// Has reports whether the dump has a setting with that value. It has the zero value of any other key.
func (d Dump) Has(s tomlkeys.Setting) bool {
	s = SettingAsVersion3(s)
	own, found := xslices.Find(d.settings, func(own tomlkeys.Setting) bool { return slices.Equal(own.Key, s.Key) })
	if !found {
		return s.IsZero()
	}
	return reflect.DeepEqual(own.Value, s.Value)
}
