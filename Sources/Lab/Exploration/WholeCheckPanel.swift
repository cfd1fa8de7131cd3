/// The part of a steering page that tells of the model as a whole: its properties and its initial states.
enum WholeCheckPanel {
    static let beside = """
        <section id="whole" aria-label="The whole model">
        <h2>The whole model</h2>
        <div id="findings" role="status">The checker is looking …</div>
        <div id="starts"></div>
        </section>
        """

    static let script = #"""
        {
          const link = (text, start, steps) => {
            const made = document.createElement('a');
            made.href = `${location.pathname}?${new URLSearchParams({ start, steps: steps.join('.') })}`;
            made.textContent = text;
            return made;
          };
          const line = (kind, ...parts) => {
            const made = document.createElement('p');
            made.className = kind;
            made.append(...parts);
            return made;
          };
          const get = async path => {
            const answer = await fetch(path);
            if (!answer.ok) throw new Error(await answer.text());
            return answer.json();
          };
          const fail = error => { $('findings').textContent = error.message; };
          get('/check.json').then(({ findings, extent }) => $('findings').replaceChildren(
            ...findings.map(({ property, holds, sentence, start, steps }) => line(holds === false ? 'wrong' : '',
              `${property}: ${sentence}${steps ? ' · ' : ''}`, steps ? link(holds ? 'example' : 'counterexample', start, steps) : '')),
            line('', extent))).catch(fail);
          get('/starts.json').then(starts => {
            if (starts.length < 2) return;
            const box = document.createElement('details'), summary = document.createElement('summary');
            summary.textContent = `${starts.length} initial states`;
            box.append(summary, ...starts.map((state, start) => line('', link(state, start, []))));
            $('starts').append(box);
          }).catch(fail);
          // Who looks at a model of their own wants to see what its actions do.
          $('preview').checked = true;
        }
        """#
}
