import RunSolver
import TextForms

/// An exercise sheet that checks its answers without a server. When printed, it has blanks to fill in.
package enum ExercisePage {
    /// - Parameter next: the seed of the sheet to link to, or nil for a file that stands alone.
    package static func html(_ exercise: Exercise, next: Int? = nil) -> String {
        let (section, topic): (Solution.Section, Topic) = (exercise.section, exercise.section.topic)
        let rows: [String] = exercise.questions.enumerated().map { index, answer in
            """
            <tr><th scope="row"><label for="a\(index)">\(index + 1). \(XMLText.escaped(answer.question))</label></th>\
            <td class="value"><input id="a\(index)" autocomplete="off" autocapitalize="off" aria-describedby="r\(index)"></td>\
            <td class="quiet" id="r\(index)">\(XMLText.escaped(answer.form ?? ""))</td></tr>
            """
        }
        let key: [String] = exercise.questions.map {
            JSONText.object([
                ("value", JSONText.string($0.value)), ("reason", JSONText.string($0.reason)),
                ("form", JSONText.string($0.form)), ("isSet", "\($0.isSet)"),
            ])
        }
        let links: String? = next.map {
            """
            <nav><a href="/">The lab</a><a href="/concepts/\(topic.concept.page)">Read the concept</a>\
            <a href="/exercise/\(topic)?seed=\($0)">Next exercise</a></nav>
            """
        }
        let file: String = "\(topic)-\(exercise.seed)"
        let body: String = """
            \(links ?? "")<h1>\(exercise.title)</h1>
            <p>\(XMLText.escaped(section.assumptions))</p>
            <div id="blank">\(SolutionHTML.figure(section.diagram(showsAnswers: false), file: file))</div>
            <div id="solved" hidden>\(SolutionHTML.figure(section.diagram(), file: file + "-solution"))</div>
            <details class="screen"><summary>The run as text</summary><pre class="run">\(SolutionHTML.escaped(run: exercise.run))</pre></details>
            <form id="sheet"><table class="answers">
            \(rows.joined(separator: "\n"))
            </table>
            <p><button id="check">Check my answers</button> <button id="reveal" type="button">Show the solution</button>
            <b id="score" role="status"></b></p></form>
            """
        return ReadingPage.html(
            title: exercise.title, style: SolutionHTML.style + style, body: body,
            script: "const key = \(JSONText.array(key));\n" + FigurePlayer.script + script)
    }

    private static let style: String = """
        form { margin-top: 12px } #score { margin-left: 10px } #check { background: var(--text); color: var(--back) }
        input { font: inherit; width: 100%; min-height: 30px; padding: 3px 8px; color: var(--text); background: var(--panel);
          border: 1px solid var(--line); border-radius: 6px }
        input[aria-invalid=true] { border: 2px solid var(--wrong) } input[aria-invalid=false] { border: 2px solid var(--milestone) }
        """

    private static let script: String = #"""
        const $ = id => document.getElementById(id);
        const synonyms = new Map(Object.entries({ empty: 'none', nothing: 'none', reject: 'nack', rejected: 'nack',
          refuse: 'nack', accept: 'accepted', true: 'yes', false: 'no' }));
        // Case, brackets and separators do not matter, and the priority 2.P3 may be written as 2.3.
        function normalized(text, isSet) {
          const words = (text.toLowerCase().match(/-?\d+|[\p{L}\d]+/gu) || ['none'])
            .map(word => synonyms.get(word) || word.replace(/^p(?=\d)/, ''));
          return (isSet ? words.sort() : words).join(' ');
        }
        function check(reveals) {
          let score = 0;
          key.forEach(({ value, reason, form, isSet }, index) => {
            const input = $(`a${index}`), isBlank = !input.value.trim();
            const isRight = !isBlank && normalized(input.value, isSet) === normalized(value, isSet);
            score += isRight;
            if (isBlank) input.removeAttribute('aria-invalid'); else input.setAttribute('aria-invalid', !isRight);
            $(`r${index}`).textContent = isRight ? `✓ ${reason}` : reveals ? `Answer: ${value}. ${reason}`
              : isBlank ? form : `✗ Try again (${form}).`;
          });
          $('score').textContent = `${score} of ${key.length} correct`;
          $('blank').hidden = reveals || score === key.length;
          $('solved').hidden = !$('blank').hidden;
        }
        $('sheet').addEventListener('submit', event => { event.preventDefault(); check(false); });
        $('reveal').addEventListener('click', () => check(true));
        """#
}
