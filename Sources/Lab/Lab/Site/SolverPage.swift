import Exploration
import RunSolver
import TextForms

/// `/solve`: a text box whose run is drawn and solved as the reader types.
enum SolverPage {
    /// `/solve/result`: the HTML for one topic, or the error. Errors are normal while typing, so they have status 200.
    static func result(_ query: [String: String]) -> PageAnswer {
        let run: String = query["run"] ?? ""
        do {
            let solution = try Solution(run, preferring: query["topic"].flatMap(Topic.init(rawValue:)))
            let section: Solution.Section = solution.sections[0]
            let tabs: [String] = solution.topics.map {
                "<button data-topic=\"\($0)\" aria-pressed=\"\($0 == section.topic)\">\($0.title)</button>"
            }
            let link: String = "<a href=\"/concepts/\(section.topic.concept.page)\">Read the concept</a>"
            let html: String =
                "<div id=\"topics\">\(tabs.joined())</div>"
                + SolutionHTML.html(section, links: link, isLive: true)
            return PageAnswer(json: JSONText.object([("html", JSONText.string(html))]))
        } catch {
            return PageAnswer(
                json: JSONText.object([
                    ("error", JSONText.string("\(error)")),
                    ("line", JSONText.number((error as? RunError)?.line)),
                ]))
        }
    }

    static func page(_ query: [String: String]) throws -> String {
        let run: String = try query["run"] ?? ExampleRuns.text(named: query["example"] ?? "lamport")
        let examples: [String] = ExampleRuns.all.map {
            "<a href=\"/solve?example=\($0.name)\">\($0.name)</a>"
        }
        let body: String = """
            \(ReadingPage.navigation)<h1>Type in a run</h1>
            <div id="columns"><div id="input">
            <div id="editor"><div id="numbers" aria-hidden="true"></div>
            <textarea id="run" aria-label="The run" aria-describedby="error" spellcheck="false" autocapitalize="off">
            \(SolutionHTML.escaped(run: run))</textarea></div>
            <p id="error" class="wrong" role="status"></p>
            <button id="undo" hidden>Undo the last drop or delay</button>
            <p class="quiet screen">Examples: \(examples.joined(separator: " · "))</p>
            <details class="screen" id="help"><summary>What you can type</summary><pre class="run">\(SolutionHTML.escaped(run: help))</pre></details>
            </div><div id="result"></div></div>
            """
        return ReadingPage.html(
            title: "Type in a run", style: SolutionHTML.style + style, body: body,
            script: FigurePlayer.script + script)
    }

    private static let help: String = """
        # Events, with or without names
        P1: local a; b = send m1 to P2
        P2: c = receive m1
        cut X: a, c

        # Multicast
        P1: multicast m2; crash
        P2: deliver m2; view V2 {P2, P3}
        sequencer: P2

        # Snapshots
        P1: balance 90; send $5 to P2; snapshot
        P2: receive $5; receive marker from P1

        # Paxos, from top to bottom
        acceptors: A, B, C
        P: wants x; prepare 1 to A, B; accept 1

        # What can happen? Add one of these
        explore: values
        explore: orders
        explore: snapshots
        without: accept-check
        """

    /// An invisible copy of the text lies behind the box. It wraps alike, so it can carry the line numbers.
    private static let style: String = """
        body { max-width: 1500px } #columns { display: grid; grid-template-columns: minmax(0, 1fr); gap: 8px 28px; margin-top: 12px }
        @media screen and (min-width: 1000px) { #columns { grid-template-columns: 430px minmax(0, 1fr) } }
        #editor { position: relative; border: 1px solid var(--line); border-radius: 8px; background: var(--panel) }
        #numbers, #run { font: 14px/22px ui-monospace, monospace; padding: 10px 10px 32px 42px; white-space: pre-wrap; overflow-wrap: break-word }
        #numbers { min-height: 190px; color: transparent; counter-reset: line } #numbers div { min-height: 22px }
        #numbers div::before { counter-increment: line; content: counter(line); position: absolute; left: 0; width: 32px; text-align: right; color: var(--quiet) }
        #numbers .faulty { background: color-mix(in srgb, var(--wrong) 18%, transparent) }
        #run { position: absolute; inset: 0; width: 100%; height: 100%; margin: 0; border: 0; border-radius: 8px; resize: none;
          overflow: hidden; background: none; color: var(--text) }
        #error { font-size: 14px; min-height: 1.5em; margin: 6px 0; overflow-wrap: anywhere } .stale { opacity: .4 }
        #topics { display: flex; flex-wrap: wrap; gap: 6px; font-size: 14px }
        #topics [aria-pressed=true] { background: var(--text); color: var(--back) }
        """

    private static let script: String = #"""
        const $ = id => document.getElementById(id);
        let topic = new URLSearchParams(location.search).get('topic') || '', latest = 0, timer;
        function number(faulty) {
          $('numbers').replaceChildren(...$('run').value.split('\n').map((textContent, index) =>
            Object.assign(document.createElement('div'), { textContent, className: index + 1 === faulty ? 'faulty' : '' })));
        }
        async function solve() {
          const mine = ++latest, query = new URLSearchParams({ run: $('run').value, topic });
          const isLong = new Blob([$('run').value]).size > \#(RunLimits.bytes);
          const result = isLong ? { error: 'the run is longer than the limit of \#(RunLimits.bytes) bytes' }
            : await fetch(`/solve/result?${query}`).then(response => response.json())
              .catch(() => ({ error: 'The lab does not respond. Check that synod lab serve is running.' }));
          if (mine !== latest) return;
          if (!isLong) history.replaceState(null, '', `?${query}`);
          $('error').textContent = result.error || '';
          $('result').className = result.error ? 'stale' : '';
          if (result.html) $('result').innerHTML = result.html;
          play($('result'), line => change(`${$('run').value.trimEnd()}\n${line}`));
          $('undo').hidden = !lastFault.test($('run').value);
          number(result.line);
        }
        const lastFault = /\n(drop|delay):.*\s*$/;
        // The message stays selected, so that it can be delayed again.
        async function change(text) {
          const selected = $('result').querySelector('select')?.value;
          $('run').value = text;
          await solve();
          const list = $('result').querySelector('select');
          if (![...list?.options || []].some(option => option.value === selected)) return;
          list.value = selected;
          list.onchange();
          list.focus({ preventScroll: true });
        }
        $('undo').addEventListener('click', () => change($('run').value.replace(lastFault, '')));
        // The run of an outcome is drawn when the reader opens it.
        $('result').addEventListener('toggle', async ({ target }) => {
          if (!target.open) return;
          const query = new URLSearchParams({ run: target.querySelector('pre').textContent });
          const { html } = await fetch(`/solve/result?${query}`).then(response => response.json()).catch(() => ({}));
          const figure = new DOMParser().parseFromString(html || '', 'text/html').querySelector('figure');
          if (figure && !target.querySelector('figure')) target.append(figure);
          play(target);
        }, true);
        $('run').addEventListener('input', () => { number(); clearTimeout(timer); timer = setTimeout(solve, 200); });
        $('result').addEventListener('click', async event => {
          if (!event.target.dataset.topic) return;
          topic = event.target.dataset.topic;
          await solve();
          document.querySelector('[aria-pressed=true]').focus();
        });
        $('help').open = innerWidth >= 1000;
        number();
        solve();
        """#
}
