/// Makes the figures of a page interactive: stepping, causal pasts and, in the solver, dropping and delaying messages.
///
/// The script replaces each image with its SVG in a shadow root, which keeps the two style sheets apart.
enum FigurePlayer {
    static let style: String = """
        figure .controls { margin: 6px 0 0; font-size: 14px } figure .controls input { flex: 1 1 120px; padding: 0; border: 0 }
        figure .controls select { max-width: 100% } figure output { display: block; min-height: 3em; margin-top: 4px; font-size: 14px }
        """

    /// `play(root, change)` sets up the figures below `root`. `change` gets a line to add to the run.
    static let script: String = #"""
        function play(root, change) {
          const make = (tag, properties, ...children) => {
            const element = Object.assign(document.createElement(tag), properties);
            element.append(...children);
            return element;
          };
          for (const image of root.querySelectorAll('figure img:not([hidden])')) {
            if (image.closest('#blank')) continue;
            const frame = image.parentNode, host = make('span', { className: 'picture' }), shadow = host.attachShadow({ mode: 'open' });
            shadow.innerHTML = decodeURIComponent(image.src.slice(image.src.indexOf(',') + 1));
            const width = shadow.querySelector('svg').getAttribute('width');
            shadow.append(make('style', {}, `svg { display: block; margin: 0 auto; height: auto; max-width: max(100%, ${.75 * width}px) }
              @media print { svg { max-width: 100% } } .later { opacity: .08 } .unrelated { opacity: .25 } circle, .target { cursor: pointer }
              .past circle.event { stroke: currentColor } .current circle.event { stroke: currentColor; stroke-width: 4; r: 9px }
              .target { fill: none; stroke: transparent; stroke-width: 12 } .target:hover, .target.selected { stroke: #8885 }`));
            image.hidden = true;
            frame.append(host);
            const events = [...shadow.querySelectorAll('[data-clock]')], arrows = [...shadow.querySelectorAll('[data-sent]')];
            const clocks = events.map(event => event.dataset.clock.split(',').map(Number));
            const precedes = (a, b) => clocks[a].every((count, process) => count <= clocks[b][process]);
            const status = make('output', { className: 'screen' });
            const slider = make('input', { type: 'range', min: 0, max: events.length, ariaLabel: 'Step', oninput: () => step(0) });
            let current = -1;
            // Without a current event, the whole run is shown.
            function show(index, showsPast) {
              current = index;
              slider.value = index + 1;
              const state = other => index < 0 ? '' : other === index ? 'current' : precedes(other, index) ? 'past'
                : showsPast ? 'unrelated' : other > index ? 'later' : '';
              events.forEach((event, other) => event.setAttribute('class', state(other)));
              for (const arrow of arrows) {
                const { sent, received } = arrow.dataset, end = received ? state(+received) : 'later';
                arrow.setAttribute('class', index < 0 ? '' : state(+sent) === 'later' ? 'later' : end === 'later' ? 'unrelated' : end);
              }
              if (index < 0) return status.textContent = 'Step through the run, or select an event to see its causal past.';
              const past = events.filter((_, other) => precedes(other, index)).length - 1;
              const future = events.filter((_, other) => precedes(index, other)).length - 1;
              const texts = [...events[index].querySelectorAll('title, text')].map(text => text.textContent);
              status.replaceChildren(make('b', {}, texts.join(' · ')), make('br'), arrows.length
                ? `Events before it (ringed): ${past}. After it: ${future}. Concurrent: ${events.length - 1 - past - future}.` : '');
              const box = events[index].getBoundingClientRect(), view = frame.getBoundingClientRect();
              if (box.left < view.left || box.right > view.right) frame.scrollLeft += box.left - view.left - view.width / 2;
            }
            const step = distance => show(Math.max(-1, Math.min(events.length - 1, slider.value - 1 + distance)), false);
            const button = (name, onclick) => make('button', { type: 'button', name, onclick }, name);
            const row = (...children) => make('p', { className: 'controls screen' }, ...children);
            events.forEach((event, index) => event.onclick = () => show(index === current ? -1 : index, true));
            frame.onkeydown = event => {
              const distance = { ArrowLeft: -1, ArrowRight: 1, Escape: -Infinity }[event.key];
              if (distance) { event.preventDefault(); step(distance); }
            };
            frame.after(row(button('Back', () => step(-1)), button('Next', () => step(1)), slider, button('Whole run', () => show(-1))), status);
            show(-1);

            const messages = arrows.filter(arrow => arrow.dataset.address);
            if (!change || !messages.length) continue;
            const list = make('select', { ariaLabel: 'Message', onchange: () => select(list.selectedIndex - 1) },
              new Option('Select an arrow…', ''), ...messages.map(arrow => new Option(arrow.dataset.address)));
            const actions = ['Drop', 'Delay'].map(name => button(name, () => change(`${name.toLowerCase()}: ${list.value}`)));
            const targets = messages.map((arrow, index) => {
              const target = arrow.appendChild(arrow.querySelector('polyline').cloneNode(true));
              target.onclick = () => select(index);
              return target;
            });
            function select(index) {
              list.selectedIndex = index + 1;
              targets.forEach((target, other) => target.setAttribute('class', other === index ? 'target selected' : 'target'));
              for (const action of actions) action.disabled = index < 0;
            }
            shadow.querySelectorAll('g[transform]').forEach(label => label.style.pointerEvents = 'none');
            status.after(row(list, ...actions));
            select(-1);
          }
        }
        play(document);

        """#
}
